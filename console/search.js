/*
 * The operations page: one search box, and filters that fold away.
 *
 * It finds what `op explain` finds: exact matches in the store, then in the audit log, which also
 * knows purged operations and the other keys of a business key. Failing that, it shows partial
 * matches among the newest operations.
 */
import {h, replace, stateName, emptyPlace, field} from './dom.js';
import {get, query} from './api.js';
import {fetchPage, filterForm, foldedFilter, pager, refresher} from './list.js';
import {operationTable} from './operations.js';
import {otherKeys, proofButton} from './proof.js';

const ROUTE = '#/operations', PATH = '/api/operations';
const PAGE = 50, SCANNED = 2000, EXPLAINED = 5;
const STATES = ['awaiting_approval', 'queued', 'running', 'unknown', 'completed', 'failed', 'cancelled'];
const FILTERS = [['token', 'Idempotency key'], ['business_key', 'Business key'], ['task', 'Task'], ['run', 'Agent run'], ['action', 'Action'], ['reference', 'Reference'], ['account', 'Account']];

/* `entries` are its audit entries, newest first. */
function purged(id, entries) {
	const {to, time} = entries.find((entry) => entry.to) ?? entries[0];

	return {...entries[0], id, state: to, updated: time, purged: true};
}

async function fromAuditLog(search, known, isRefresh) {
	const {items} = await fetchPage('/api/audit', 'entries', {search}, SCANNED, isRefresh);
	const ids = [...new Set(items.map((entry) => entry.operation))].filter((id) => id && !known.some((operation) => operation.id === id));

	return Promise.all(ids.slice(0, PAGE).map(async (id) => (await get(query(PATH, {search: id}), isRefresh)).operations[0] ??
		purged(id, items.filter((entry) => entry.operation === id))));
}

async function partialMatches({search, ...values}, isRefresh) {
	const page = await fetchPage(PATH, 'operations', {...values, partial: null}, SCANNED, isRefresh);
	const contains = ({id, token, action, path, reference, summary}) =>
		[id, token, action, path, reference, summary?.text, ...Object.values(summary?.fields ?? {})]
			.some((text) => text?.toLowerCase().includes(search.toLowerCase()));
	const items = page.items.filter(contains);

	return {items: items.slice(0, PAGE), next: items.length > PAGE ? items[PAGE - 1].id : page.next, isPartial: true};
}

/* Calls `show` with the store's matches first, because the audit log takes longer. */
async function find(values, context, isRefresh, show) {
	if (values.partial)
		return partialMatches(values, isRefresh);
	const page = await fetchPage(PATH, 'operations', values, PAGE, isRefresh);

	if (!values.search || page.next || values.cursor)
		return page;
	if (page.items.length && !isRefresh)
		show(page);
	if (context.may('audit') && Object.keys(values).length === 1)
		page.items.push(...await fromAuditLog(values.search, page.items, isRefresh));
	if (context.may('audit') && page.items.length <= EXPLAINED)
		await Promise.all(page.items.map(async (operation) => { operation.otherKeys = await otherKeys(operation, isRefresh); }));
	return page.items.length ? page : partialMatches(values, isRefresh);
}

/* One result, or none, must not be mistaken for proof that there is no duplicate. */
function searchLimit(search, items, isPartial) {
	const namesOne = items.length === 1 && ['id', 'token', 'reference', 'downstream_key'].some((name) => items[0][name]?.toLowerCase() === search.toLowerCase());

	if (items.length && !isPartial && !namesOne)
		return null;
	return h('p', {class: 'hint'}, items.length ? 'A duplicate under another idempotency key may be missing here. ' : null,
		'An invoice, customer or payment ID is found only if an action declared its field before the write was sent. Otherwise, clear the search and look by time.');
}

function searchForm(search, filter) {
	const input = h('input', {type: 'search', name: 'search', value: search, spellcheck: 'false', autocomplete: 'off',
		autocapitalize: 'off', 'aria-label': 'Search operations', placeholder: 'Invoice, customer, key or ID'});

	return h('form', {class: 'search', role: 'search', onsubmit: (event) => {
		event.preventDefault();
		location.hash = query(ROUTE, {search: input.value.trim(), ...filter});
	}}, input, h('button', {type: 'submit', class: 'primary'}, 'Find'));
}

export const operations = {
	title: 'Operations',
	show(root, context) {
		const values = Object.fromEntries(context.search);
		const filter = Object.fromEntries([...context.search].filter(([name]) => !['search', 'cursor', 'partial'].includes(name)));
		const alert = h('p', {class: 'alert', role: 'alert'});
		const list = h('div'), pages = h('div');
		const select = h('select', {name: 'state'}, h('option', {value: ''}, 'any'),
			STATES.map((name) => h('option', {value: name, selected: values.state === name}, stateName(name))));
		let shown = [];
		const proof = proofButton(() => shown.map((operation) => operation.id));
		const refresh = refresher(alert, async (isRefresh) => {
			show(await find(values, context, isRefresh, show));
		});

		function show({items, next, isPartial}) {
			const paging = pager(ROUTE, {...values, partial: isPartial ? 1 : null});

			shown = items;
			replace(list, isPartial && items.length ? h('p', {class: 'hint'}, 'Nothing matches exactly. These contain the text:') : null,
				items.length ? operationTable(items, 'Operations') :
					emptyPlace('No results', next ? 'No matches on this page. Older operations may match.' : 'No operations match.'),
				values.search ? searchLimit(values.search, items, isPartial) : null);
			proof.hidden = !(context.may('audit') && values.search && items.length && !isPartial && !next && !values.cursor);
			paging.show(next);
			if (pages.dataset.next !== String(next))
				replace(pages, paging.element);
			pages.dataset.next = String(next);
		}

		proof.hidden = true;
		replace(root, h('h1', null, 'Operations'), searchForm(values.search, filter),
			foldedFilter(filter, filterForm(ROUTE, 'Operations', context, FILTERS, field('State', select),
				h('input', {type: 'hidden', name: 'search', value: values.search ?? ''}))),
			alert, list, pages, proof);
		refresh(false);
		return {refresh};
	},
};
