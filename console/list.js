/* Parts that the list pages share: filters, paging, counts and tables. */
import {h, field, moment} from './dom.js';
import {get, query} from './api.js';

const REQUESTS_PER_PAGE = 200, REQUEST_LIMIT = 200;
const TIMES = [['from', 'From'], ['to', 'Until']];

export const formatted = (n) => n.toLocaleString('en-US');

export const countsOf = (state, filter) => get(query('/api/operations/count', {...filter, state}), true);
export const countOf = async (state, filter) => (await countsOf(state, filter)).count;

/* Selects the unknown operations that still block something. */
export const TO_RESOLVE = {needs_operator: 'true'};

/* The other writes that need an operator are in these states. Unknown ones are many more, and have a quicker count. */
export const STALLED_STATES = ['running', 'queued', 'failed', 'cancelled'];
export const countStalled = async (filter) => (await Promise.all(STALLED_STATES.map((state) => countOf(state, {...filter, ...TO_RESOLVE})))).reduce((sum, n) => sum + n);
export const countToResolve = async () => await countOf('unknown', TO_RESOLVE) + await countStalled();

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

/*
 * Runs one refresh at a time; calls that arrive meanwhile cause one more. A slow search is followed by
 * a pause of the same length, so that an open page cannot keep the store busy. Failures go to `alert`.
 */
export function refresher(alert, load) {
	let isRunning = false, isStale = false;

	return async function refresh(isRefresh = true) {
		isStale = isRunning;
		if (isRunning)
			return;
		isRunning = true;
		const began = Date.now();
		try {
			await load(isRefresh);
			alert.textContent = '';
		} catch (problem) {
			alert.textContent = problem.message;
		}
		await new Promise((resolve) => { setTimeout(resolve, Date.now() - began); });
		isRunning = false;
		if (isStale && alert.isConnected)
			refresh();
	};
}

export function pager(route, values, cursor = 'cursor') {
	const older = h('a', {class: 'button'}, 'Older');
	const element = h('div', {class: 'buttons pager'}, values[cursor] ? [
		h('a', {class: 'button', href: query(route, {...values, [cursor]: null})}, 'Newest'),
		h('button', {type: 'button', onclick: () => history.back()}, 'Newer'),
	] : null);

	function show(next) {
		older.href = query(route, {...values, [cursor]: next});
		if (!next)
			older.remove();
		else if (!older.isConnected)
			element.append(older);
	}
	return {element, show};
}

/* Times are local in the form and UTC in the URL. `texts` are [name, label] pairs. */
export function filterForm(route, label, context, texts, ...controls) {
	const given = (name) => context.search.get(name) ?? '';
	const local = (time) => (Date.parse(time) ? moment(time).replace(' ', 'T') : '');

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
		TIMES.map(([name, title]) => field(title, h('input', {name, type: 'datetime-local', step: 1, max: '9999-01-01T00:00', value: local(given(name))}))),
		h('div', {class: 'buttons'}, h('button', {type: 'submit', class: 'primary'}, 'Search'), h('a', {class: 'button plain', href: route}, 'Clear')));
}

export function foldedFilter(filter, form) {
	return h('details', {class: 'fold', open: Object.keys(filter).length > 0}, h('summary', null, 'Filter'), form);
}

/* On a narrow screen each row becomes a block, whose cells show their column's name. */
export function table(label, columns, rows) {
	for (const row of rows)
		[...row.cells].forEach((cell, i) => { cell.dataset.label = columns[i]; });
	return h('div', {class: 'scroll', role: 'region', 'aria-label': label}, h('table', {class: 'list'},
		h('thead', null, h('tr', null, columns.map((name) => h('th', {scope: 'col'}, name)))), h('tbody', null, rows)));
}
