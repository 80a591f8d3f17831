/*
 * How the gate is doing: an overview, locks, budgets and the queue, the audit log.
 */
import {h, replace, said, who, when, moment, state, badge, count, facts, emptyPlace, operationLink, stateName} from './dom.js';
import {get, query} from './api.js';
import {troubleNotices} from './notices.js';
import {columnsOf, outcomeChart, legend} from './charts.js';
import {operationTable} from './operations.js';
import {TO_RESOLVE, countOf, countsOf, fetchPage, filterForm, foldedFilter, formatted, pager, refresher, table} from './list.js';
import {verificationPanel} from './verification.js';

const COLUMNS = 48;
const QUEUED_PAGES = 10, DAY_MS = 86400000;

/* -- overview ------------------------------------------------------------------------- */

function figure(n, label, href, tone, hasMore) {
	return h('a', {class: 'figure ' + tone, href}, h('b', null, formatted(n), hasMore ? '+' : null), h('span', null, label));
}

/* The queued writes that only a client's retry sends, among the newest ones. */
async function countUnsent() {
	let unsent = 0, cursor;
	for (let page = 0; page < QUEUED_PAGES && (!page || cursor); page++) {
		const list = await get(query('/api/operations', {state: 'queued', limit: 200, cursor}), true);
		unsent += list.operations.filter(operation => operation.dispatched === false).length;
		cursor = list.next;
	}
	return unsent;
}

/* Each execution after the first counts. Not every write is compared, so a zero would prove nothing. */
async function duplicatesFigure() {
	const {operations, next} = await get(query('/api/operations', {executed_twice: true, from: new Date(Date.now() - DAY_MS).toISOString(), limit: 100}), true);
	const n = operations.filter(({id, executed_twice: others}) => others.some((other) => other < id)).length;

	return n ? figure(n, `${n === 1 ? 'duplicate' : 'duplicates'} in 24 h`, '#/operations?executed_twice=true', 'bad', next) : null;
}

function heldFigure({buckets}) {
	const n = buckets.flatMap(({held}) => Object.values(held)).reduce((sum, each) => sum + Number(each), 0);

	return figure(n, 'held in 24 h', '#/operations?held=true', n ? 'warn' : 'still');
}

export const overview = {
	title: 'Overview',
	show(root, context) {
		const alert = h('p', {class: 'alert', role: 'alert'});
		const figures = h('div', {class: 'figures'}), hold = h('div'), chart = h('div'), recent = h('div');

		replace(root, h('h1', null, 'Overview'), alert, hold, figures, chart, recent);

		function drawChart(document) {
			const columns = columnsOf(document, COLUMNS);
			replace(chart, h('section', {class: 'panel', 'aria-labelledby': 'chart-title'}, h('h2', {id: 'chart-title'}, 'Request outcomes'),
				outcomeChart(columns), legend(columns), h('p', {class: 'hint'}, 'Last 24 hours. An unknown write may have executed. One that was not sent is safe to retry. ',
					h('a', {href: '#/operations?refused=true'}, 'Show writes with refused retries'), '.',
					document.since > document.from ? [' Requests from before ', moment(document.since), ' are not counted.'] : null,
					document.local_since ? [' Since ', moment(document.local_since), ', only this gateway’s requests are counted, not those of others on its database.'] : null)));
		}

		async function refresh() {
			try {
				const [waiting, {count: doubtful, finishing}, queued, newest, restore, pauses, capped, duplicates, outcomes] = await Promise.all([countOf('awaiting_approval'), countsOf('unknown', TO_RESOLVE), countOf('queued'),
					get('/api/operations?limit=10', true), get('/api/restore', true), get('/api/pauses', true), troubleNotices(), duplicatesFigure(), context.session.all_accounts && get('/api/outcomes?hours=24', true)]);
				const unsent = queued && await countUnsent();
				replace(hold, restore.held ? h('p', {class: 'notice'}, 'New writes are paused after a restore, because writes made since the backup would execute again. ',
					'An operator must reconcile them, then run ', h('code', null, 'counterfoil restore --acknowledge'), '.') : null, pauses.paused.map(pauseNotice), capped);
				replace(figures, figure(waiting, waiting === 1 ? 'pending approval' : 'pending approvals', '#/approvals', waiting ? 'ask' : 'still'),
					figure(doubtful, 'unknown', '#/unknown', doubtful ? 'warn' : 'still'), finishing ? figure(finishing, 'being finished', '#/unknown', 'still') : null,
					outcomes ? heldFigure(outcomes) : null, duplicates,
					figure(Math.max(queued - unsent, 0), unsent ? `queued (${formatted(unsent)} more not sent)` : 'queued', '#/operations?state=queued', 'still'));
				if (outcomes)
					drawChart(outcomes);
				replace(recent, h('h2', null, 'Recent operations'), newest.operations.length ? operationTable(newest.operations, 'Recent operations') :
					emptyPlace('No operations yet', ['Writes appear here when they come from ', h('code', null, 'counterfoil run'), ' or a wrapped MCP server, or have an ', h('code', null, 'Idempotency-Key'), ' header.']));
				alert.textContent = '';
			} catch (problem) {
				alert.textContent = problem.message;
			}
		}
		/* The chart is drawn for the screen's width, which changes when a phone is turned. */
		const narrow = matchMedia('(max-width: 34rem)');

		narrow.addEventListener('change', refresh);
		refresh();
		return {refresh, stop: () => narrow.removeEventListener('change', refresh)};
	},
};

function pauseNotice(pause) {
	return h('p', {class: 'notice'}, 'Writes to ', h('code', null, pause.upstream), ' have been paused since ', moment(pause.since),
		`, because it stopped giving definite answers. Its health check is ${pause.health}. Affected writes are not sent, and are safe to retry. The pause ends by itself.`);
}

/* -- locks, budgets, queue -------------------------------------------------------------- */

function lockRow(lock) {
	return h('tr', null, h('td', null, h('code', null, said(lock.name))), h('td', null, who(lock.account)),
		h('td', null, lock.holder ? [operationLink(lock.holder.id), ' ', state(lock.holder.state)] : h('span', {class: 'quiet'}, 'free')),
		h('td', null, lock.holder ? when(lock.holder.since) : ''), h('td', null, Number(lock.waiting) ? count(Number(lock.waiting), 'operation') : ''),
		h('td', null, lock.version));
}

function lockTable(list) {
	return table('Locks', ['Lock', 'Account', 'Owner', 'Since', 'Waiting', 'Version'], list.map(lockRow));
}

function budgetRow(budget) {
	const {opener, text, currency} = budget;

	return h('tr', null, h('td', null, opener ? [operationLink(opener.id), h('div', {class: 'quiet'}, said(opener.action))] : h('span', {class: 'quiet'}, 'no longer stored')),
		h('td', null, said(opener?.reference)), h('td', null, opener ? who(opener.account) : ''),
		[text.opened, text.used, text.left].map((amount) => h('td', null, `${amount} ${currency}`)),
		h('td', null, budget.until ? when(budget.until) : 'never'));
}

function budgetTable(list) {
	return table('Budgets', ['Opened by', 'Reference', 'Account', 'Total', 'Used', 'Remaining', 'Expires'], list.map(budgetRow));
}

/*
 * A list that is shown from its beginning, as many pages of it as were asked for. Its button stays
 * where it is while the rest is drawn anew, so that who is at it stays there.
 */
function growing(path, name, draw, refresh) {
	let wanted = 1;
	const body = h('div'), more = h('div', {class: 'buttons pager'});
	const button = h('button', {type: 'button', onclick: () => {
		wanted++;
		refresh();
	}}, `More ${name}`);

	async function show() {
		const list = [];
		let next = null;

		for (let i = 0; i < wanted && (i === 0 || next); i++) {
			const page = await get(query(path, {cursor: next}), true);
			list.push(...page[name]);
			({next} = page);
		}
		replace(body, draw(list));
		if (!next)
			button.remove();
		else if (!button.isConnected)
			more.append(button);
	}
	return {show, root: h('div', null, body, more)};
}

export const locks = {
	title: 'Locks and budgets',
	show(root) {
		const alert = h('p', {class: 'alert', role: 'alert'});
		const queue = h('div');
		const section = (id, title, body) => h('section', {'aria-labelledby': id}, h('h2', {id}, title), body);
		const held = growing('/api/locks', 'locks', (list) => list.length ? lockTable(list) : emptyPlace('No active locks', 'No operation owns or is waiting for a lock.'), refresh);
		const budgets = growing('/api/budgets', 'budgets', (list) => list.length ? budgetTable(list) :
			emptyPlace('No open budgets', 'Budgets from actions with opens_budget appear here.'), refresh);

		replace(root, h('h1', null, 'Locks, budgets and queue'), alert, section('locks-title', 'Locks', held.root),
			section('budgets-title', 'Budgets', budgets.root), section('queue-title', 'Queue', queue));

		async function refresh() {
			try {
				const [queued] = await Promise.all([get('/api/operations?state=queued&limit=50', true), held.show(), budgets.show()]);
				replace(queue, queued.operations.length ? operationTable(queued.operations, 'Queue') : emptyPlace('The queue is empty', 'No operations are queued.'),
					queued.next ? h('p', {class: 'hint'}, h('a', {href: '#/operations?state=queued'}, 'All queued operations')) : null);
				alert.textContent = '';
			} catch (problem) {
				alert.textContent = problem.message;
			}
		}
		refresh();
		return {refresh};
	},
};

/* -- audit log --------------------------------------------------------------------------- */

const FILTERS = [['operation', 'Operation'], ['token', 'Idempotency key'], ['reference', 'Reference'], ['account', 'Account'], ['agent', 'Agent'], ['event', 'Event']];

function published(status) {
	return h('section', {class: 'panel', 'aria-labelledby': 'published-title'}, h('h2', {id: 'published-title'}, 'Log status'), facts([
		['Entries', String(status.size)],
		['Latest checkpoint', !status.readable ? badge('cannot be read', 'bad') : status.checkpoint ? [count(Number(status.checkpoint.size), 'entry', 'entries'), ', root ', h('code', null, said(String(status.checkpoint.root)))] : 'none yet'],
		['Name', status.origin ? said(status.origin) : null],
		['Anchors', status.anchors?.length ? status.anchors.map((anchor) => h('div', null, said(anchor))) : 'none: anyone with write access to the data directory could truncate the log'],
		['Witnesses', status.witnesses?.length ? status.witnesses.map((witness) => h('div', null, said(witness.name), ' ', witness.cosigned_s ? badge('cosigned', 'good') : badge('not cosigned', 'warn'))) : null],
		['Signature', status.checkpoint ? (status.checkpoint.signed ? badge('valid', 'good') : badge('invalid', 'bad')) : null],
	]));
}

/* The log's own names stay as they are, for verifiers and filters. */
const eventName = (name) => (name === 'refused' ? 'rejected' : name);

function entryRow(entry) {
	const move = entry.to ? [h('span', {class: 'quiet'}, `${stateName(entry.from ?? 'new')} → `), stateName(entry.to)] : null;
	const details = entry.reason ?? entry.note ?? entry.why ?? entry.action;

	if (!entry.readable)
		return h('tr', null, h('td', null, entry.seq), h('td', null, moment(entry.time)), h('td', {colspan: 5, class: 'quiet'}, `${entry.type}: decryption key unavailable`));
	return h('tr', null, h('td', null, entry.seq), h('td', null, h('time', {datetime: entry.time, title: entry.time}, moment(entry.time).split(' ').map((part) => [h('span', {class: 'updated'}, part), ' ']))),
		h('td', {class: 'what'}, (entry.events ?? [entry.event ?? entry.type]).map((name) => [h('b', {title: 'Logged as ' + name}, said(eventName(name))), ' '])),
		h('td', null, entry.operation ? operationLink(entry.operation) : said(entry.subject ?? '')),
		h('td', null, move), h('td', {class: 'what'}, said([...new Set([entry.by, entry.answerer ?? entry.agent])].filter(Boolean).join(' · '))),
		h('td', {class: 'wide'}, details ? said(details) : null));
}

function entryTable(list) {
	return table('Entries', ['No.', 'Time', 'Events', 'Subject', 'Transition', 'By', 'Details'], list.map(entryRow));
}

export const audit = {
	title: 'Audit log',
	power: 'audit',
	show(root, context) {
		const values = Object.fromEntries(context.search);
		const alert = h('p', {class: 'alert', role: 'alert'});
		const verification = verificationPanel(() => refresh());
		const status = h('div'), list = h('div'), pages = pager('#/audit', values);
		const refresh = refresher(alert, async (isRefresh) => {
			const state = await get('/api/audit/status', isRefresh);
			replace(status, published(state));
			verification.show(state.verification);
			const page = await fetchPage('/api/audit', 'entries', values, 50, isRefresh);
			replace(list, page.items.length ? entryTable(page.items) : emptyPlace('No results', page.next ? 'No matches on this page. Older entries may match.' : 'New events appear after the next checkpoint.'));
			pages.show(page.next);
		});

		replace(root, h('h1', null, 'Audit log'), alert, status, verification.element, foldedFilter(values, filterForm('#/audit', 'Audit log', context, FILTERS)), list, pages.element);
		refresh(false);
		return {refresh, stop: verification.stop};
	},
};
