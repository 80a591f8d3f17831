/* Parts that the list pages share: filters, paging, counts and tables. */
import {h} from './render.js';
import {button, field, moment, zone} from './dom.js';
import {get, query} from './api.js';
import {draftOf, keep} from './drafts.js';

const REQUESTS_PER_PAGE = 200, REQUEST_LIMIT = 200;
const TIMES = [['from', 'From'], ['to', 'Until']];

export const formatted = (n) => n.toLocaleString('en-US');

const countsOf = (state, filter) => get(query('/api/operations/count', {...filter, state}), true);
export const countOf = async (state, filter) => (await countsOf(state, filter)).count;

/* Selects the unknown operations that still block something. */
export const TO_RESOLVE = {needs_operator: 'true'};

/* The other writes that need an operator are in these states. Unknown ones are many more, and have a quicker count. */
export const STALLED_STATES = ['running', 'queued', 'failed', 'cancelled'];

/* What waits for a person. The navigation and every page show these same numbers. */
export async function fetchCounts(filter) {
	const [approvals, all, {count: unknown, finishing}] = await Promise.all([countOf('awaiting_approval', filter),
		Promise.all(STALLED_STATES.map((state) => countOf(state, {...filter, ...TO_RESOLVE}))), countsOf('unknown', {...filter, ...TO_RESOLVE})]);

	return {approvals, unknown, finishing, stalled: all.reduce((sum, n) => sum + n)};
}

/* The gateway examines a limited number of records per request, so filling a page can take several. */
export async function fetchPage(path, name, values, limit, isRefresh = true) {
	const items = [];
	let next = values.cursor, searched;

	for (let i = 0; i < REQUESTS_PER_PAGE && items.length < limit && (i === 0 || next); i++) {
		const page = await get(query(path, {...values, cursor: next, limit: Math.min(limit - items.length, REQUEST_LIMIT)}), isRefresh);
		items.push(...page[name]);
		({next, searched} = page);
	}
	return {items, next, searched};
}

/* `name` is the parameter that has the page's cursor. */
export function pager(route, values, next, name = 'cursor', [first, previous, following] = ['Newest', 'Newer', 'Older']) {
	const link = (label, cursor) => h('a', {class: 'button', href: query(route, {...values, [name]: cursor})}, label);

	return h('div', {class: 'buttons pager'}, values[name] ? [link(first), button(previous, () => history.back())] : null, next ? link(following, next) : null);
}

/* Times are local in the form and UTC in the URL. `texts` are [name, label] pairs. */
export function filterForm(route, label, context, texts, ...controls) {
	const given = (name) => context.values[name] ?? '';
	const local = (time) => (Date.parse(time) ? moment(time).split(' ', 2).join('T') : '');

	function submit(event) {
		const wanted = Object.fromEntries([...new FormData(event.target)].map(([name, value]) => [name, value.trim()]));

		event.preventDefault();
		for (const [name] of TIMES)
			wanted[name] = wanted[name] && new Date(wanted[name]).toISOString();
		location.hash = query(route, wanted);
	}
	return h('form', {class: 'filters', role: 'search', 'aria-label': label, onsubmit: submit}, controls,
		texts.filter(([name]) => name !== 'account' || context.session.all_accounts).map(([name, title]) =>
			field(title, h('input', {name, value: given(name), spellcheck: 'false', autocomplete: 'off'}))),
		TIMES.map(([name, title]) => field(`${title} (${zone()})`, h('input', {name, type: 'datetime-local', step: 1, max: '9999-01-01T00:00', value: local(given(name))}))),
		h('div', {class: 'buttons'}, h('button', {type: 'submit', class: 'primary'}, 'Search'), h('a', {class: 'button plain', href: route}, 'Clear')));
}

export function foldedFilter(filter, form) {
	return h('details', {class: 'fold', open: Object.keys(filter).length > 0}, h('summary', null, 'Filter'), form);
}

/* The fold of a card in `list`. Its contents are described only while it is open. */
export function keptFold(list, id, style, summaryAttributes, summary, contents) {
	const {expanded} = draftOf(id);

	function toggle(event) {
		event.preventDefault();
		keep(list, id, {expanded: !expanded});
	}
	return h('details', {class: style, open: expanded}, h('summary', {...summaryAttributes, onclick: toggle}, summary), expanded && contents());
}

/* On a narrow screen each row becomes a block, whose cells show their column's name. */
export function table(label, columns, rows) {
	for (const row of rows)
		row.children.flat().filter(Boolean).forEach((cell, i) => { cell.attributes['data-label'] = columns[i]; });
	return h('div', {class: 'scroll', role: 'region', 'aria-label': label}, h('table', {class: 'list'},
		h('thead', null, h('tr', null, columns.map((name) => h('th', {scope: 'col'}, name)))), h('tbody', null, rows)));
}
