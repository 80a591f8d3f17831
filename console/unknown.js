/*
 * Unknown operations: what the gate knows of each, and a person's word for those who found out.
 */
import {h, replace, said, when, count, state, emptyPlace, operationLink, moment} from './dom.js';
import {get, query} from './api.js';
import {bulkResolver} from './bulk.js';
import {requestPreview, storedResponse} from './contents.js';
import {businessKey, keyCell} from './keys.js';
import {STALLED_STATES, TO_RESOLVE, countOf, countStalled, fetchPage, filterForm, foldedFilter, formatted, pager, refresher, table} from './list.js';
import {allFacts, blocking, hostOf, isResolvableJob, isToolError, keyedTitle, mayBeRepeated, sendingNotice, summaryFields, title, upstreamStatus} from './operations.js';
import {executedForm, notExecutedForm} from './resolve.js';
import {isSearchable, maySearch, searchForm} from './upstream_search.js';

const ROWS = 200, CARDS = 25;
const FILTERS = [['token', 'Idempotency key'], ['business_key', 'Business key'], ['action', 'Action'], ['task', 'Task'], ['account', 'Account']];

function whyUnknown(operation) {
	if (isToolError(operation))
		return 'the tool returned an error, but may have made the write first';
	if (!operation.upstream_status)
		return 'no definitive response was received';
	return `the response${operation.method === 'tools/call' ? '' : ` (${operation.upstream_status})`} does not show whether the write was made`;
}

/* The times to search for at the upstream. After an approval or a queue, none of them is the request's. */
function sentTimes({attempts = [], first_sent: first}) {
	const times = attempts.filter((attempt) => attempt.handling === 'forwarded').map((attempt) => attempt.at);
	const exact = (time) => h('time', {datetime: time, title: time}, moment(time));

	return times.length > 1 ? ['first at ', exact(times[0]), ' and last at ', exact(times[times.length - 1])] : ['at ', exact(times[0] ?? first)];
}

function nextStep({next_action: next}) {
	const verb = {probe: 'probes for it', resend: 'resends it', poll: 'polls its job', wait: 'looks at it again'}[next?.what];

	return verb ? [`The gateway ${verb} next: `, when(next.at), '.'] : 'No automatic reconciliation is scheduled.';
}

function known(operation) {
	const notes = (operation.attempts ?? []).filter((attempt) => attempt.note && attempt.outcome !== 'refused' && !attempt.refused && !attempt.held);
	const last = notes[notes.length - 1];

	if (isResolvableJob(operation)) {
		return [h('p', null, 'The upstream accepted this write as a job ', when(operation.job.accepted), '. Check there how it ended. Recording its outcome stops the polls and releases its lock.'),
			h('p', {class: 'consequence'}, said(operation.stalled_by ?? `Last reported state: ${operation.job.state ?? 'none'}`))];
	}
	return [
		h('p', null, 'Sent ', hostOf(operation) ? ['to ', said(hostOf(operation)), ' '] : null, sentTimes(operation), `; ${whyUnknown(operation)}. `, nextStep(operation)),
		blocking(operation) ? h('p', null, blocking(operation)) : null, sendingNotice(operation),
		last ? h('p', {class: 'consequence'}, said(last.note), ' (', when(last.at), ')') : null,
	];
}

function overview(operations) {
	const rows = operations.map((operation) => h('tr', null,
		keyCell(operation, businessKey(operation) ? [] : [operation.token]),
		h('td', {title: operation.reason}, String(upstreamStatus(operation) ?? '–')),
		h('td', {class: 'updated', title: operation.first_sent}, moment(operation.first_sent)),
		h('td', {class: 'request-title'}, h('a', {href: '#/unknown/' + operation.id}, title(operation)))));

	return rows.length > 1 ? [table('Unknown writes', ['Key', 'Status', 'First sent', 'Write'], rows),
		h('h2', null, rows.length > CARDS ? `The first ${CARDS} in detail` : 'In detail')] : null;
}

/* The other writes that need an operator. Their own pages have the buttons. */
function stalledTable(operations) {
	const rows = operations.map((operation) => h('tr', null,
		h('td', {class: 'request-title'}, h('a', {href: '#/operations/' + operation.id}, title(operation))),
		keyCell(operation), h('td', null, state(operation.state)), h('td', null, said(operation.stalled_by))));

	return rows.length ? [h('h2', null, 'Stalled writes'), table('Stalled writes', ['Write', 'Key', 'State', 'Cause'], rows)] : null;
}

/* Unknown writes that need no operator. */
function quietTable(label, operations, describe) {
	return table(label, ['Write', 'Key', 'Next'], operations.map((operation) => h('tr', null,
		h('td', {class: 'request-title'}, h('a', {href: '#/operations/' + operation.id}, title(operation))), keyCell(operation), h('td', null, describe(operation)))));
}

function quietSections(finishing, unblocked, more) {
	const repeated = unblocked.filter(mayBeRepeated).length;
	const blocks = unblocked.length === 1 ? 'blocks nothing' : 'block nothing';
	const needs = repeated ? `; ${repeated} may have been made twice` : ` and ${unblocked.length === 1 ? 'needs' : 'need'} no action`;

	return [
		finishing.length ? [h('h2', null, 'Being finished'), h('p', {class: 'hint'}, 'The gateway checks each, and sends it if it is missing. Do not make it another way.'),
			quietTable('Being finished', finishing, ({finish_by: end}) => (end ? ['Its deadline is ', when(end), '.'] : null))] : null,
		unblocked.length ? h('details', {class: 'fold'}, h('summary', null, `${count(unblocked.length, 'other unknown write')} ${blocks}${needs}`),
			quietTable('Other unknown writes', unblocked, blocking)) : null,
		more ? h('p', {class: 'hint'}, 'Older writes that block nothing are in ', h('a', {href: more}, 'the list of all unknown ones'), '.') : null,
	];
}

class Card {
	constructor(operation, context) {
		this.context = context;
		this.response = {};
		this.actions = h('div', {class: 'card-actions', onkeydown: (event) => {
			if (event.key === 'Escape' && this.open)
				this.close();
		}});
		this.element = h('article', {class: 'card unknown', 'data-operation': operation.id});
		this.box = h('input', {type: 'checkbox', 'aria-label': 'Select ' + operation.id});
		this.row = h('div', {class: 'selectable'}, context.may('operate') ? this.box : null, this.element);
		this.update(operation);
	}

	update(operation) {
		const now = JSON.stringify(operation);

		if (this.open || this.isDone || now === this.drawn)
			return;
		if (operation.epoch !== this.operation?.epoch)
			this.box.checked = false;
		this.drawn = now;
		this.operation = operation;
		replace(this.element, h('header', {class: 'card-head'}, h('h2', {class: 'summary'}, keyedTitle(operation)), operationLink(operation.id)),
			summaryFields(operation),
			known(operation),
			requestPreview(operation, this.context), storedResponse(operation, this.context, this.response),
			h('details', {class: 'fold'}, h('summary', null, 'Details'), allFacts(operation)), this.actions);
		this.close();
	}

	close() {
		const searchable = isSearchable(this.operation), searches = searchable && maySearch(this.context.session);
		const hadFocus = this.actions.contains(document.activeElement);

		this.open = false;
		if (!this.context.may('operate')) {
			replace(this.actions, h('p', {class: 'quiet'}, 'Your role cannot resolve operations.'));
			return;
		}
		replace(this.actions, h('div', {class: 'buttons'},
			searches ? h('button', {type: 'button', class: 'primary', onclick: () => this.ask(searchForm)}, 'Search the upstream…') : null,
			h('button', {type: 'button', onclick: () => this.ask(executedForm)}, 'Mark as executed…'),
			h('button', {type: 'button', onclick: () => this.ask(notExecutedForm)}, 'Mark as not executed…')),
		searchable && !searches ? h('p', {class: 'hint'}, 'To search the upstream from here, sign in with a link from ', h('code', null, 'counterfoil console'), '.') : null);
		if (hadFocus)
			this.actions.querySelector('button').focus();
	}

	ask(form) {
		this.open = true;
		replace(this.actions, form(this));
		this.actions.querySelector('textarea, input').focus();
	}

	done(text) {
		this.open = false;
		this.isDone = true;
		this.box.checked = false;
		this.box.disabled = true;
		this.element.classList.add('is-decided');
		replace(this.actions, h('p', {class: 'done', tabindex: -1}, text, ' ', h('a', {href: '#/operations/' + this.operation.id}, 'View operation')));
		this.actions.firstChild.focus();
		this.context.announce(text);
		this.context.refreshCounts();
	}
}

/* The page that a notification links to. The outcome may have been settled since it was sent. */
function showOne(root, context) {
	const alert = h('p', {class: 'alert', role: 'alert'}), list = h('div', {class: 'cards'});
	const refresh = refresher(alert, async () => {
		const operation = await get('/api/operations/' + encodeURIComponent(context.id), true);

		if (card?.isDone || card?.open)
			return;
		if (operation.state === 'unknown' || (isResolvableJob(operation) && card?.operation.state !== 'unknown')) {
			card ??= new Card(operation, context);
			card.update(operation);
			if (!card.element.isConnected)
				replace(list, card.element);
		} else {
			replace(list, emptyPlace('This outcome is no longer unknown', [state(operation.state), ' ', operationLink(operation.id)]));
		}
	});
	let card = null;

	replace(root, h('p', {class: 'crumb'}, h('a', {href: '#/unknown'}, 'All unknown outcomes')), h('h1', null, 'Unknown outcome'), alert, list);
	refresh();
	return {refresh};
}

export const unknown = {
	title: 'Unknown',
	show(root, context) {
		if (context.id)
			return showOne(root, context);
		const cards = new Map();
		const alert = h('p', {class: 'alert', role: 'alert'});
		const values = Object.fromEntries(context.search);
		const {cursor, stalled: stalledCursor, ...filter} = values, selection = {...filter, ...TO_RESOLVE};
		const list = h('div', {class: 'cards', onchange: showSelection}), lead = h('p', {class: 'lead'});
		const pages = pager('#/unknown', values), stalledPages = pager('#/unknown', values, 'stalled');
		const refresh = refresher(alert, load);
		const bulk = bulkResolver(selection, refresh), others = h('div');
		const rows = h('div'), stalled = h('div'), heading = h('h2', {hidden: true}, 'Unknown writes');
		let total = 0, drawn = '', drawnStalled = '', drawnQuiet = '';

		replace(root, h('h1', null, 'Unknown'), lead, foldedFilter(filter, filterForm('#/unknown', 'Unknown operations', context, FILTERS)),
			alert, stalled, stalledPages.element, h('div', null, heading), context.may('operate') ? bulk.element : null, rows, list, pages.element, others);

		function showSelection() {
			bulk.show(total, [...cards.values()].filter((card) => card.box.checked).map((card) => card.operation));
		}

		function place(found) {
			const wanted = new Set(found.map((operation) => operation.id));

			for (const [id, card] of cards) {
				if (!wanted.has(id) && !card.isDone && !card.open) {
					card.row.remove();
					cards.delete(id);
				}
			}
			for (const operation of found) {
				if (!cards.has(operation.id)) {
					cards.set(operation.id, new Card(operation, context));
					list.append(cards.get(operation.id).row);
				}
				cards.get(operation.id).update(operation);
			}
			list.querySelector('.empty')?.remove();
			if (!cards.size)
				list.append(emptyPlace(others.firstChild ? 'Nothing to resolve' : 'No unknown outcomes', Object.keys(values).length ? 'None match this filter or page.' : stalled.firstChild ? 'Only the stalled writes above need an operator.' : 'No operations need to be resolved.'));
		}

		/* IDs sort by time, and a cursor is an ID, so one cursor serves all states. Returns the number on all pages. */
		async function loadStalled() {
			const found = await Promise.all(STALLED_STATES.map((name) => fetchPage('/api/operations', 'operations', {...selection, cursor: stalledCursor, state: name}, CARDS)));
			const all = found.flatMap((page) => page.items).sort((one, other) => (one.id < other.id ? 1 : -1)), items = all.slice(0, CARDS);
			const hasMore = all.length > CARDS || found.some((page) => page.next), now = items.map((item) => item.id + item.stalled_by).join();

			if (now !== drawnStalled)
				replace(stalled, stalledTable(items));
			drawnStalled = now;
			heading.hidden = !items.length;
			stalledPages.show(hasMore && items[items.length - 1]?.id);
			return hasMore || stalledCursor ? countStalled(filter) : items.length;
		}

		/* `expected` is their number. Returns that of the listed writes that are being finished. */
		async function loadQuiet(expected) {
			const {items = []} = expected > 0 ? await fetchPage('/api/operations', 'operations', {...filter, state: 'unknown'}, ROWS) : {};
			const quiet = items.filter((item) => !item.needs_operator), finishing = quiet.filter((item) => !item.unblocked_by);
			const more = items.length === ROWS && quiet.length < expected, now = quiet.map((item) => item.id + item.unblocked_by + mayBeRepeated(item)).join() + more;

			if (now !== drawnQuiet)
				replace(others, quietSections(finishing, quiet.filter((item) => item.unblocked_by), more && query('#/operations', {...filter, state: 'unknown'})));
			drawnQuiet = now;
			return finishing.length;
		}

		async function load() {
			const stalledCount = await loadStalled();
			const page = await fetchPage('/api/operations', 'operations', {...selection, cursor, state: 'unknown'}, ROWS);
			const found = await Promise.all(page.items.slice(0, CARDS).map((operation) => get('/api/operations/' + operation.id, true)));

			total = cursor || page.next ? await countOf('unknown', selection) : page.items.length;
			const finishing = await loadQuiet(await countOf('unknown', filter) - total);
			const counts = [[total, 'needs you', 'need you'], [stalledCount, 'is stalled', 'are stalled'], [finishing, 'is being finished', 'are being finished']];
			const listed = page.items.map(({id, upstream_status: status}) => id + status).join();

			if (listed !== drawn)
				replace(rows, overview(page.items));
			drawn = listed;
			place(found.filter((operation) => operation.state === 'unknown'));
			lead.textContent = counts.filter(([n]) => n).map(([n, one, many]) => `${formatted(n)} ${n === 1 ? one : many}`).join(', ');
			pages.show(page.next);
			showSelection();
		}
		refresh();
		return {refresh};
	},
};
