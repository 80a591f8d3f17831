/*
 * Approvals: questions that wait for a person.
 *
 * What is sent with a decision is the fingerprint that was on the screen: if the question has become
 * another meanwhile, the gate refuses. A card that somebody is answering stays as it is while the
 * page refreshes; its time runs on.
 */
import {Exact, h, replace, said, saidInParts, who, codeBlock, json, when, moment, count, badge, facts, fingerprint, emptyPlace, operationLink, field, span, state} from './dom.js';
import {get, post} from './api.js';
import {block} from './contents.js';
import {businessKey, keyAfter, keyCell} from './keys.js';
import {countOf, fetchPage, filterForm, foldedFilter, pager, refresher, table} from './list.js';
import {serverAndTool} from './operations.js';

const SOON_S = 120, SHOWN = 25, INDENT_MAX = 16;

const ENDS = {
	given: 'This request was approved in another session. It is sent, or has been.',
	denied: 'This request was denied in another session, and will not be sent.',
	expired: 'This request has expired and will not be sent.',
	withdrawn: 'This request was cancelled, and will not be sent.',
};

let numbers = 0;

function secondsLeft(approval) {
	return (Date.parse(approval.expires_at) - Date.now()) / 1000;
}

/* -- what it is --------------------------------------------------------------------- */

function reversibility(approval) {
	if (approval.reversible === true)
		return badge('Can be undone', 'good');
	if (approval.reversible === false)
		return badge('Cannot be undone', 'bad');
	return badge('Reversibility not specified', 'still');
}

function destination(approval) {
	const to = approval.destination ?? {}, [server, tool] = serverAndTool(approval.operation);

	if (tool)
		return ['MCP server ', said(server), `.${approval.action}`.endsWith(`.${tool}`) ? null : [', tool ', h('code', null, said(tool))]];
	return h('code', {class: 'destination'}, h('b', null, said(to.method)), ' ', saidInParts(to.url ?? to.path ?? to.upstream));
}

/* Those that the service acts on. */
function headers(approval) {
	const named = Object.entries(approval.sent?.headers ?? {});

	return named.length ? named.map(([name, text]) => h('div', null, h('code', null, said(name)), ' ', value(text))) : null;
}

function value(of) {
	return of === undefined || of === null ? h('span', {class: 'quiet'}, 'not set') : h('code', null, json(of));
}

/* Without API keys, the gateway knows only the digest of a client's credential. */
function requester(approval) {
	const name = approval.asked?.agent || approval.operation.attempts?.[0]?.client;
	const credential = approval.asked?.by ?? '';

	return name ? said(name) : /^([0-9a-f]{64})?$/.test(credential) ? 'an unnamed client' : said(credential);
}

/* The validated payload has each amount as an object. `amounts` has them as text, by JSON pointer. */
function withAmounts(value, amounts, pointer = '') {
	const inner = (name, item) => withAmounts(item, amounts, `${pointer}/${String(name).replaceAll('~', '~0').replaceAll('/', '~1')}`);

	if (amounts?.[pointer])
		return new Exact(amounts[pointer]);
	if (Array.isArray(value))
		return value.map((item, i) => inner(i, item));
	if (value === null || typeof value !== 'object' || value instanceof Exact)
		return value;
	return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, inner(name, item)]));
}

/* Changes only the white space of JSON, so that a repeated name or an exact number is shown as it was sent. */
function indented(text) {
	let depth = 0;
	const newLine = (step) => '\n' + '  '.repeat(Math.min(depth += step, INDENT_MAX));

	try {
		JSON.parse(text);
	} catch {
		return text;
	}
	return text.replace(/("[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\])|([{[])|([}\]])|[,:\s]/g, (token, kept, open, close) =>
		kept ?? (open ? open + newLine(1) : close ? newLine(-1) + close : {',': ',' + newLine(0), ':': ': '}[token] ?? ''));
}

function payload(approval) {
	if (approval.command !== null)
		return codeBlock(withAmounts(approval.command, approval.amounts), 'Request payload');
	if (approval.body_preview === null)
		return h('p', {class: 'quiet'}, 'This request has no body.');
	/* The gateway has written every invisible character as a code. Only line breaks and tabs are restored. */
	const text = approval.body_preview.replace(/(\\u\{D\})?\\u\{A\}/g, '\n').replaceAll('\\u{9}', '\t');

	return block('Request payload', indented(text));
}

/* Masks are equal, whatever is behind them. */
function notCompared(approval) {
	if (!approval.changed)
		return 'The body may differ; it is compared only if the action declares fields.';
	return JSON.stringify([approval.command, approval.sent]).includes('••••') ? 'Secret fields may differ; they are not compared.' : null;
}

/* A request with another business key is another write, not a revision of the previous one. */
function changesSection(approval) {
	const hasResult = approval.previous?.related && (approval.changed || approval.sent_changed?.length);

	return hasResult ? [h('h3', null, 'Changes'), changes(approval)] : null;
}

function changes(approval) {
	const changed = [...(approval.sent_changed ?? []), ...(approval.changed ?? [])];

	if (!changed.length)
		return h('p', null, 'The values shown are the same as in the previous request, ',
			operationLink(approval.previous.operation), ' ', when(approval.previous.at), '. ', notCompared(approval));
	return [
		h('div', {class: 'scroll', tabindex: 0, role: 'region', 'aria-label': 'Changes'}, h('table', {class: 'changes'},
			h('thead', null, h('tr', null, ['Field', 'Previous', 'Requested'].map((name) => h('th', {scope: 'col'}, name)))),
			h('tbody', null, changed.map((change) => h('tr', null,
				h('th', {scope: 'row'}, said(change.path)), h('td', {class: 'was'}, value(change.from)),
				h('td', {class: 'is'}, value(change.to))))))),
		h('p', {class: 'hint'}, 'Compared with ', operationLink(approval.previous.operation), ', ', when(approval.previous.at), '. ', notCompared(approval)),
	];
}

function answersSoFar(approval) {
	if (!approval.answers?.length)
		return null;
	return h('ul', {class: 'answers'}, approval.answers.map((answer) => h('li', null,
		badge(answer.verdict, answer.verdict === 'approved' ? 'good' : 'bad'), ' ',
		who(answer.agent || answer.by), ' ', when(answer.at ?? (answer.at_ms ? new Date(Number(answer.at_ms)).toISOString() : null)),
		answer.why ? [': ', said(answer.why)] : null)));
}

/* The gateway's test for one person: the same credential, or the same name in a shared account. It also enforces it. */
function isUser({by, agent, account}, session) {
	return by === session.credential || (Boolean(agent) && agent === session.agent && (!account || !session.account || account === session.account));
}

/* Null if this user may approve it. */
function whyNotApprover({answers, asked, needed, given}, session) {
	if (answers?.some((answer) => isUser(answer, session)))
		return `You have approved this request. It needs ${count(needed - given, 'more approver')}.`;
	return asked && isUser(asked, session) ? 'You made this request, so another approver must approve it.' : null;
}

function differentRequest({different_request: other}) {
	return other ? h('p', {class: 'consequence', role: 'note'}, 'A different request for this write was rejected ', when(other.at),
		'. It differs in ', said(other.differs_in), '. Approving sends only the one shown here.') : null;
}

function identicalWrite({identical_write: write}) {
	return write ? h('p', {class: 'consequence', role: 'note'}, 'An identical write succeeded ', when(write.at), ' (', operationLink(write.operation), '). ',
		write.result_given ? 'A client got its result.' : 'No client got its result, so this request may be its retry.', ' Approving makes another write.') : null;
}

export function earlierUnknown({earlier_unknown: write}) {
	return write ? h('p', {class: 'consequence', role: 'note'}, 'The outcome of an identical write became unknown ', when(write.at), ' (', operationLink(write.operation),
		'). Check first, because approving may make a second write.', write.error ? [' Its error: ', h('code', null, said(write.error))] : null) : null;
}

function equals(approval) {
	if (!approval.alike)
		return null;
	return h('details', {class: 'fold'},
		h('summary', null, `${count(approval.alike, 'identical request')} from this agent ${approval.alike === 1 ? 'is' : 'are'} also pending`),
		h('p', {class: 'hint'}, 'Each is a separate operation and needs its own decision. The next appears after you decide this one.'),
		h('ul', null, (approval.alike_ids ?? []).map((id) => h('li', null, operationLink(id)))));
}

/* -- answering ---------------------------------------------------------------------- */

function form(card, verdict) {
	const {approval} = card;
	const isDenial = verdict === 'deny';
	const why = h('textarea', {rows: 2, name: 'why', required: isDenial, maxlength: 2000});
	const send = h('button', {type: 'submit', class: isDenial ? 'danger' : 'primary'}, isDenial ? 'Deny request' : 'Approve request');
	const alert = h('p', {class: 'alert', role: 'alert'});

	async function submit(event) {
		event.preventDefault();
		if (isDenial && !why.value.trim()) {
			alert.textContent = 'Enter a reason for the requester.';
			why.focus();
			return;
		}
		send.disabled = true;
		alert.textContent = '';
		try {
			await post(`/api/approvals/${encodeURIComponent(approval.operation.id)}/${verdict}`,
				{fingerprint: approval.fingerprint, question: approval.question, ...(why.value.trim() ? {why: why.value.trim()} : {})});
			card.decided(verdict);
		} catch (problem) {
			alert.textContent = problem.message;
			send.disabled = false;
		}
	}
	const made = h('form', {class: 'answer-form ' + verdict, onsubmit: submit, onkeydown: (event) => {
		if (event.key === 'Escape')
			card.close();
	}},
		field(isDenial ? 'Reason' : 'Note (optional)', why, isDenial ? 'Returned to the requester and recorded in the audit log.' : null),
		isDenial ? null : h('p', {class: 'hint'}, 'This approves one execution of the request above, with fingerprint ',
			h('code', null, String(approval.fingerprint).slice(0, 16) + '…'), '.'),
		alert, h('div', {class: 'buttons'}, send, h('button', {type: 'button', class: 'plain', onclick: () => card.close()}, 'Back')));
	return [made, isDenial ? why : send];
}

class Card {
	constructor(approval, context, onDecided, reload) {
		this.context = context;
		this.onDecided = onDecided;
		this.reload = reload;
		this.time = h('span', {class: 'countdown'});
		this.actions = h('div', {class: 'card-actions'});
		this.details = h('details');
		this.element = h('article', {class: 'card approval', 'data-operation': approval.operation.id}, this.details);
		this.update(approval);
	}

	get isBusy() {
		return this.open || this.isDecided;
	}

	update(approval) {
		const now = JSON.stringify(approval);

		if (this.isBusy || now === this.drawn)
			return;
		this.drawn = now;
		this.approval = approval;
		this.draw();
		this.tick();
	}

	draw() {
		const {approval} = this;
		const title = 'approval-' + ++numbers;
		const key = keyAfter(approval.summary === approval.action ? null : approval.summary, approval.operation);

		this.element.setAttribute('aria-labelledby', title);
		replace(this.details,
			h('summary', {class: 'row'}, h('h2', {id: title, class: 'summary'}, said(approval.summary ?? approval.action), key),
				approval.alike ? h('span', {class: 'chip'}, `+${approval.alike} identical`) : null,
				h('span', {class: 'quiet'}, requester(approval)), reversibility(approval), this.time),
			h('div', {class: 'chips'}, (approval.summary ?? approval.action).startsWith(approval.action) ? null : h('span', {class: 'chip'}, said(approval.action)),
				approval.class ? h('span', {class: 'chip'}, said(approval.class)) : null),
			approval.consequence ? h('p', {class: 'consequence'}, said(approval.consequence)) : null,
			differentRequest(approval),
			identicalWrite(approval),
			earlierUnknown(approval.operation),
			facts([
				['Business key', key && businessKey(approval.operation, this.context.may('decide') && 'the request’s content')],
				['Destination', destination(approval)],
				['Path and query', approval.sent?.target?.includes('?') ? h('code', null, said(approval.sent.target)) : null],
				['Headers', headers(approval)],
				['Marker', approval.marker ? h('code', null, said(approval.marker.description)) : null],
				['Requested by', [requester(approval), ', ', when(approval.asked?.at)]],
				['Account', who(approval.asked?.account)],
				['Task', approval.operation.task ? said(approval.operation.task) : null],
				['Approvals', approval.needed > 1 ? `${approval.given} of ${approval.needed}` : null],
				['Operation', operationLink(approval.operation.id)],
			]),
			answersSoFar(approval),
			approval.loadError || !this.context.may('decide') ? null : [changesSection(approval), h('h3', null, 'Request payload'), payload(approval)],
			h('p', {class: 'fingerprint-line'}, h('span', {class: 'quiet'}, 'Fingerprint '), fingerprint(approval.fingerprint)),
			equals(approval), this.actions);
		this.close();
	}

	close() {
		const hadFocus = this.actions.contains(document.activeElement);

		this.open = false;
		replace(this.actions, this.choices());
		if (hadFocus)
			this.actions.querySelector('button')?.focus();
	}

	/* Approval is offered only for a request that the card shows in full. */
	choices() {
		const {loadError, body_truncated: isTruncated, operation} = this.approval;
		const button = (text, style, onclick) => h('button', {type: 'button', class: style, onclick}, text);
		const deny = this.context.may('decide') ? button('Deny…', 'quiet-danger', () => this.ask('deny')) : null;
		const notApprover = whyNotApprover(this.approval, this.context.session);

		if (loadError) {
			return [h('p', {class: 'alert', role: 'alert'}, 'The request could not be loaded, so it cannot be approved yet. ', loadError),
				h('div', {class: 'buttons'}, button('Try again', null, () => this.reload()), deny)];
		}
		if (!deny)
			return h('p', {class: 'quiet'}, 'Your role cannot see a request’s body and fields, or approve or deny it.');
		if (notApprover)
			return [h('p', {class: 'done'}, notApprover), h('div', {class: 'buttons'}, deny)];
		if (isTruncated) {
			return [h('p', {class: 'alert', role: 'alert'}, 'The body is too long to show in full. Check it at its source, and then run ',
				h('code', null, 'counterfoil approve ' + operation.id), ', with this gateway’s --data if it has one.'),
			h('div', {class: 'buttons'}, deny)];
		}
		return h('div', {class: 'buttons'}, button('Approve…', 'primary', () => this.ask('approve')), deny);
	}

	ask(verdict) {
		const [made, focus] = form(this, verdict);

		this.open = true;
		replace(this.actions, made);
		focus.focus();
	}

	decided(verdict) {
		const {approval} = this;
		const more = verdict === 'approve' && approval.needed - approval.given > 1;

		this.open = false;
		this.isDecided = true;
		replace(this.time);
		replace(this.actions, h('p', {class: 'done', tabindex: -1},
			verdict === 'deny' ? 'Denied. Nothing was sent.' : more ? 'Approval recorded. More approvals are required.' : 'Approved. The gateway will send the request.',
			' ', h('a', {href: '#/operations/' + approval.operation.id}, 'View operation')));
		this.actions.firstChild.focus();
		this.element.classList.add('is-decided');
		this.context.announce(verdict === 'deny' ? 'Denied.' : 'Approved.');
		this.onDecided();
	}

	/* Only the gateway knows how the request ended: somebody else may have decided it in time. */
	async over() {
		if (this.isOver || this.isDecided || this.isAsking)
			return;
		this.isAsking = true;
		const {id} = this.approval.operation, found = await get('/api/operations/' + encodeURIComponent(id), true).catch(() => null);
		const end = found?.approval?.state === 'given' && found.state === 'cancelled' ? ENDS.withdrawn : ENDS[found?.approval?.state];

		this.isAsking = false;
		if (!end || this.isDecided)
			return;
		this.isOver = true;
		this.open = false;
		replace(this.time);
		this.element.classList.add('is-over');
		replace(this.actions, h('p', {class: 'done'}, end, ' ', h('a', {href: '#/operations/' + id}, 'View operation')));
	}

	tick() {
		const left = secondsLeft(this.approval);

		if (this.isDecided || this.isOver)
			return;
		this.time.className = 'countdown' + (left <= 0 ? ' over' : left < SOON_S ? ' soon' : '');
		replace(this.time, left <= 0 ? null : ['expires in ', h('b', null, span(left))]);
		this.time.title = moment(this.approval.expires_at);
		if (left <= 0)
			this.over();
	}
}

/* -- the page ----------------------------------------------------------------------- */

/* The list has no bodies or changes, so each request is fetched, and fetched again when its entry changes. */
async function whole(approval, known) {
	const now = JSON.stringify(approval), was = known.get(approval.operation.id);

	if (was?.of === now)
		return was.whole;
	try {
		const found = await get('/api/approvals/' + encodeURIComponent(approval.operation.id), true);
		const made = {...found, alike: approval.alike, alike_ids: approval.alike_ids};

		if (!found)
			throw new Error('The response was incomplete.');
		known.set(approval.operation.id, {of: now, whole: made});
		return made;
	} catch (problem) {
		return {...approval, loadError: problem.message};
	}
}

/* Of equal questions the first stands for all. */
function fold(list) {
	const folded = new Set();

	return list.filter((approval) => {
		if (folded.has(approval.operation.id))
			return false;
		(approval.alike_ids ?? []).forEach((id) => folded.add(id));
		return true;
	});
}

function pastRow(approval) {
	const answers = approval.answers ?? [], name = (answer) => who(answer.agent || answer.by);
	const isShort = answers.length > 0 && approval.given < approval.needed && answers.every(({verdict}) => verdict === 'approved');

	return h('tr', null, h('td', null, h('a', {href: '#/operations/' + approval.operation.id}, said(approval.summary || approval.operation.action))),
		keyCell(approval.operation), h('td', null, state(approval.operation.state)),
		h('td', {class: 'name'}, answers.length ? answers.map((answer) => h('div', null, answer.verdict, ' by ', name(answer))) : h('span', {class: 'quiet'}, 'no decision'),
			isShort ? h('div', {class: 'quiet'}, `only ${approval.given} of ${approval.needed} approvals`) : null),
		h('td', null, answers.filter(({why}) => why).map((answer) => h('div', null, answers.length > 1 ? [name(answer), ': '] : null, said(answer.why)))),
		h('td', null, when(approval.asked?.at)));
}

function past(list) {
	if (!list.length)
		return null;
	return h('section', {class: 'past', 'aria-labelledby': 'past-title'}, h('h2', {id: 'past-title'}, 'History'),
		table('History', ['Request', 'Key', 'State', 'Decision', 'Reason', 'Requested'], list.map(pastRow)));
}

export const approvals = {
	title: 'Approvals',
	show(root, context) {
		const cards = new Map(), known = new Map();
		const alert = h('p', {class: 'alert', role: 'alert'});
		const list = h('div', {class: 'cards'});
		const history = h('div'), outdated = h('div');
		const lead = h('p', {class: 'lead'}, 'Loading…');
		const values = Object.fromEntries(context.search);
		const {cursor, past: pastCursor, ...filter} = values;
		const pages = pager('#/approvals', values), pastPages = pager('#/approvals', values, 'past');
		const refresh = refresher(alert, load);
		let isFirst = true;

		replace(root, h('h1', null, 'Approvals'), lead, foldedFilter(filter, filterForm('#/approvals', 'Approvals', context, [['account', 'Account']])),
			alert, outdated, list, pages.element, history, pastPages.element);

		function place(waiting) {
			const wanted = new Set(waiting.map((approval) => approval.operation.id));
			const fresh = waiting.filter((approval) => !cards.has(approval.operation.id));

			for (const [id, card] of cards) {
				if (!wanted.has(id) && secondsLeft(card.approval) <= 1) {
					card.over();
				} else if (!wanted.has(id) && !card.isBusy && !card.isOver) {
					card.element.remove();
					cards.delete(id);
					known.delete(id);
				}
			}
			for (const approval of waiting) {
				const id = approval.operation.id;
				if (cards.has(id))
					cards.get(id).update(approval);
				else {
					const card = new Card(approval, context, () => context.refreshCounts(), refresh);
					card.details.open = context.id ? id === context.id : waiting.length === 1;
					cards.set(id, card);
					list.append(card.element);
				}
			}
			list.querySelector('.empty')?.remove();
			if (!cards.size)
				list.append(emptyPlace('No pending approvals', 'New approval requests appear here automatically.'));
			if (!isFirst && fresh.length)
				context.announce(`${count(fresh.length, 'new approval')}: ${fresh[0].summary ?? fresh[0].action}`);
			isFirst = false;
		}

		/* A linked request comes first, whichever page it is on. */
		async function linked() {
			let found;

			try {
				found = context.id ? await get('/api/approvals/' + encodeURIComponent(context.id), true) : null;
			} catch (problem) {
				replace(outdated, h('p', {class: 'notice'}, 'The linked request could not be loaded. ', problem.message));
				return [];
			}
			const isPending = found?.operation.state === 'awaiting_approval';

			replace(outdated, found && !isPending && !cards.has(context.id) ? h('p', {class: 'notice'}, 'The linked request is no longer pending. ',
				state(found.operation.state), ' ', operationLink(found.operation.id)) : null);
			return isPending ? [found] : [];
		}

		async function load() {
			const [first, total, waiting, decided] = await Promise.all([linked(), countOf('awaiting_approval', filter),
				fetchPage('/api/approvals', 'approvals', {...filter, cursor, state: 'waiting'}, SHOWN),
				fetchPage('/api/approvals', 'approvals', {...filter, cursor: pastCursor, state: 'past'}, SHOWN)]);
			const others = waiting.items.filter((approval) => approval.operation.id !== first[0]?.operation.id).sort((a, b) => (a.expires_at < b.expires_at ? -1 : 1));
			const loaded = await Promise.all(fold([...first, ...others]).map((approval) => whole(approval, known)));

			place(loaded.filter((approval) => approval.operation.state === 'awaiting_approval'));
			lead.textContent = total ? `${count(total, 'pending approval')}. Open a request to review it.` : '';
			replace(history, past(decided.items));
			pages.show(waiting.next);
			pastPages.show(decided.next);
		}

		const ticking = setInterval(() => cards.forEach((card) => card.tick()), 1000);
		refresh();
		return {refresh, stop: () => clearInterval(ticking)};
	},
};
