/*
 * One action, one effect: send it, or find out what became of it.
 *
 * The picture: a claimed entry goes from exchange to exchange. After each there is a finding
 * (answers.js), which is written to the journal before anything else happens, and says what may be
 * done next: send (again), ask the gate's status resource, or stop. That goes on for `wait` seconds;
 * what is not known by then is told as it stands, and the next run goes on from there.
 *
 * Always true: isSure is false from the first answer that was lost until a gate has told of the
 * operation itself; while it is, no answer to a second sending proves that nothing happened.
 */
import {closeSync, fsyncSync, mkdirSync, openSync, renameSync, rmSync, writeSync} from 'node:fs';
import {dirname, resolve as absolute} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';

import {expired, finding, isOfStep, isWithheld, ofKept, ofLook, ofSending} from './answers.js';
import {FOREIGN_MARK, differsFromStored, marksMatch, queryCredentials, requestMark, urlChanged} from './credentials.js';
import {Refused, originOf} from './identity.js';
import {payloadOf} from './payload.js';
import {headerLines, told} from './result.js';
import {exchange} from './wire.js';

const LOOK_FIRST_MS = 200, LOOK_MAX_MS = 2000;      // while somebody else is at it
const PAUSE_FIRST_MS = 500, PAUSE_MAX_MS = 30_000;
const ASK_WAIT_MAX_S = 30;
const BODY_BYTES_MAX = 1024 * 1024;                 // in the journal itself
const STATUS = '/.counterfoil/operations';

const NO_PROMISE = 'the outcome is unknown, so the request was not retried: check the upstream, or set honoursKey' +
	' if it deduplicates by Idempotency-Key';
const OTHER_ACTION = 'this idempotency key belongs to another action at the gateway: use a different key';
const OTHER_ACCOUNT = 'an earlier attempt used another credential or other headers and may have executed: retry ' +
	'with the original ones, or use sameAccount if the gateway maps both to one account';
const URL_CHANGED = 'a credential in the URL differs from the earlier attempt: use a separate step for a ' +
	'different request, or sameAccount if the credential was rotated';

/**
 * It may have been sent, and what came of it could not be written to the journal. Run it again: it is
 * asked about first.
 */
export class Unrecorded extends Error {}

/** Do it once, however often this is called. `request`: see index.js. */
export async function send(store, request, isNew) {
	const {entry, retryOf} = store.entryOf(request.step, isNew);
	const call = new Call(store, request, entry, {retryOf, maySend: true});
	const {verdict, differs} = await call.claim(
		payloadOf(valueOf(request.headers, 'content-type') ?? '', request.body ?? Buffer.alloc(0), entry.token));
	if (verdict === 'changed')
		return told(call.entry, finding('', 'conflict', {advice: 'fix', source: 'journal', reason:
			'this idempotency key was used with a different payload: resend the original, or start a new action'}), differs);
	if (verdict === 'ended' && call.hasUrlChanged())
		return urlConflict(call.entry);
	if (verdict === 'ended' && request.output && call.entry.body) {
		writeFile(absolute(request.output), call.entry.body);
		call.entry.body_file = absolute(request.output);
	}
	return verdict === 'ours' ? call.run() : ofJournal(call.entry, verdict);
}

/** Find out what became of it; the write itself is never sent. */
export async function resolve(store, request) {
	const call = new Call(store, request, store.entryOf(request.step).entry, {retryOf: null, maySend: false});
	const {verdict} = await call.claim(null);
	if (verdict === 'new')
		return call.lookUp();
	if (verdict === 'ended' && call.hasUrlChanged())
		return urlConflict(call.entry);
	return verdict === 'ours' ? call.run() : ofJournal(call.entry, verdict);
}

function urlConflict(entry) {
	return told(entry, finding('', 'conflict', {advice: 'fix', source: 'journal', reason: URL_CHANGED}),
		'the URL differs');
}

/* What the journal alone tells. */
function ofJournal(entry, verdict) {
	const source = 'journal';
	if (verdict === 'new')
		return told(entry, finding('new', 'not_sent',
			{source, advice: 'same_key', reason: 'nothing was sent with this idempotency key yet'}));
	if (verdict === 'busy')
		return told(entry, finding(entry.state, 'running',
			{source, advice: 'wait', after: 1, reason: 'another process is running this step'}));
	if (entry.state === 'done')
		return told(entry, finding('done', 'replayed', {source}));
	return told(entry, finding('failed', entry.outcome ?? 'failed',
		{source, advice: entry.advice ?? 'new_key', reason: entry.reason}));
}

function valueOf(headers, name) {
	return headers.find(([key]) => key.toLowerCase() === name)?.[1];
}

/* One entry, from its claim to the result. */
class Call {
	constructor(store, request, entry, {retryOf, maySend}) {
		Object.assign(this, {store, request, entry, retryOf, maySend, lostBody: null}); // lostBody: a large one
		this.deadline = performance.now() + request.wait * 1000;
		this.mark = requestMark(entry.token, request.headers, request.step.url, entry.url);
		this.hasSent = false;
		this.isClaimed = true;
	}

	/* A parameter such as ?token= may name a resource, so the entry may be a different request's. */
	hasUrlChanged() {
		return !this.request.sameAccount &&
			(urlChanged(this.entry.credential, this.mark) || differsFromStored(this.request.step.url, this.entry.url));
	}

	mayBeOtherAccount() {
		return !marksMatch(this.sentMark, this.mark) && !this.request.sameAccount;
	}

	/* {verdict, differs}; while somebody else is at it we look again. */
	async claim(payload) {
		for (let pause = LOOK_FIRST_MS;; pause = Math.min(pause * 2, LOOK_MAX_MS)) {
			const {verdict, entry, differs} = this.store.claim(this.entry.id, payload, this.mark);
			this.entry = entry;
			if (verdict !== 'busy' || this.leftMs() <= 0)
				return {verdict, differs};
			await sleep(Math.min(pause, this.leftMs()));
		}
	}

	async run() {
		const {entry} = this, isOpen = entry.state === 'open';
		this.isFirst = this.isSure = entry.state === 'new';
		if (this.isFirst && !marksMatch(entry.credential, this.mark))
			entry.operation = null; // it may be another account's
		this.isPastGate = entry.advice === 'human' && !entry.is_gate;
		this.sentMark = this.isFirst ? this.mark : entry.credential;
		this.finding = finding(isOpen ? 'open' : 'unknown', (isOpen && entry.outcome) || 'unknown',
			{operation: entry.operation, isGate: Boolean(entry.is_gate), source: 'status',
				advice: entry.advice ?? 'human', reason: entry.reason});
		this.isLetGo = false;
		try {
			return await this.goOn(this.isFirst ? 'send' : 'ask');
		} catch (error) {
			throw error instanceof Refused ? new Unrecorded(error.message) : error;
		} finally {
			if (!this.isLetGo)
				this.store.leave(this.entry.id);
		}
	}

	/* Ask about another client's attempt. Its payload is not known, so the journal stores nothing. */
	async lookUp() {
		const {entry} = this, isExported = this.store.isExported(entry.id);
		Object.assign(this, {isClaimed: false, isPastGate: false, sentMark: this.mark});
		this.finding = finding('unknown', 'unknown', {source: 'status', advice: 'query'});
		if (!isExported && !entry.attempts) // the key may come from a journal that was lost
			this.learn(await this.ask());
		if (isExported || this.finding.operation || this.finding.outcome === 'expired')
			return this.goOn('ask');
		return ofJournal(entry, 'new');
	}

	async goOn(first) {
		for (let doing = first, pause = PAUSE_FIRST_MS;;) {
			this.learn(doing === 'send' ? await this.send() : await this.ask());
			const {next, isAtOnce, after} = this.finding;
			const rest = isAtOnce ? 0 : Math.max(after * 1000, pause * (0.8 + 0.4 * Math.random()));
			if (!next || (this.leftMs() <= rest && !(next === 'send' && isAtOnce))) {
				this.settle(false);
				return told(this.lostBody ? {...this.entry, body: this.lostBody} : this.entry, this.finding);
			}
			this.settle(true);
			await sleep(rest);
			pause = isAtOnce ? pause : Math.min(pause * 2, PAUSE_MAX_MS);
			doing = next;
		}
	}

	leftMs() {
		return Math.max(this.deadline - performance.now(), 0);
	}

	learn(found) {
		this.isPastGate ||= found.isPastGate;
		this.isSure = found.state === 'new';
		this.finding = {...found, isGate: found.isGate || this.finding.isGate,
			operation: found.operation ?? this.finding.operation};
		if (found.next === 'send' && !this.maySend)
			this.finding.next = '';
	}

	exchange(method, url, headers, body) {
		return exchange(method, url, headers, body, this.request.timeout * 1000, this.request.route);
	}

	async send() {
		const {entry, request} = this;
		if (!this.isFirst)
			this.store.sendAgain(entry.id, this.mark, '');
		this.isFirst = false;
		this.hasSent = true;
		this.sentMark = this.mark;
		const named = [['Counterfoil-Task', entry.task], ['Counterfoil-Step', entry.step],
			['Counterfoil-Retry-Of', this.retryOf]].filter(([, value]) => /^[ -~]+$/.test(value ?? ''));
		const headers = [...request.headers, ['Idempotency-Key', entry.token], ...named];
		const reply = await this.exchange(request.step.method, request.step.url, headers, request.body);
		return ofSending(reply, {isSure: this.isSure, honoursKey: request.honoursKey});
	}

	/* Ask the gate, if there is one, what became of it. */
	async ask() {
		const known = this.finding, wait = Math.min(Math.floor(this.leftMs() / 1000), ASK_WAIT_MAX_S);
		const stopped = finding('unknown', 'unknown', {what: 'asked', source: 'status', advice: 'human'});
		if (this.entry.outcome === 'expired')
			return expired('asked', 'status');
		if (this.hasUrlChanged())
			return {...stopped, advice: this.isPastGate ? 'human' : 'query', reason: URL_CHANGED};
		const doesWait = Boolean(known.operation && known.state === 'open' && wait);
		const target = known.operation ? `/${known.operation}${doesWait ? `?wait=${wait}` : ''}` :
			this.byToken();
		const {verdict, found, operation} = ofLook(await this.get(target), known);
		if (verdict === 'none') {
			this.isPastGate ||= found.isPastGate;
			return this.unknownToGate(found);
		}
		if (verdict === 'no_gate')
			return this.withoutGate(found);
		const {step} = this.request;
		if (verdict === 'operation' && !this.entry.task &&
				!isOfStep(operation, step.method, step.url.slice(originOf(step.url).length)))
			return {...known, what: 'asked', source: 'status', state: 'unknown', outcome: 'unknown', next: '',
				isGate: true, advice: 'human', reason: OTHER_ACTION};
		// This account's attempt was not sent, but a later one under another may have been.
		if (found.next === 'send' && this.entry.attempts > 1 && !known.operation && this.mayBeOtherAccount())
			return {...stopped, isGate: true, reason: OTHER_ACCOUNT};
		// The same account has a new credential: a retry hands it to the waiting operation.
		const isWaiting = ['queued', 'awaiting_approval'].includes(operation?.state);
		if (this.maySend && isWaiting && known.operation && !marksMatch(this.sentMark, this.mark))
			return {...found, next: 'send', isAtOnce: true};
		// The gateway refused this request as a retry. Only it can tell whether it is one now.
		if (this.maySend && verdict === 'operation' && this.sentMark === FOREIGN_MARK)
			return {...known, next: 'send', isAtOnce: true};
		if (found.next === 'fetch') {
			const reply = await this.get(`/${found.operation}/response`);
			if (this.maySend && isWithheld(reply))
				return {...found, next: 'send', isAtOnce: !this.hasSent};
			return ofKept(reply, found, operation);
		}
		return {...found, isAtOnce: doesWait && found.state === 'open' && found.next === 'ask'};
	}

	byToken() {
		const {url, method} = this.request.step;
		const [path] = url.slice(originOf(url).length).split('?');
		return `?token=${encodeURIComponent(this.entry.token)}&method=${method}&path=${encodeURIComponent(path)}`;
	}

	get(target) {
		const headers = this.request.headers.filter(([name]) => !/^(content-|accept$)/i.test(name));
		const query = queryCredentials(this.request.step.url);
		const credentials = query && (target.includes('?') ? '&' : '?') + query;
		return this.exchange('GET', originOf(this.request.step.url) + STATUS + target + credentials, headers, null);
	}

	/* A gate that knows of no operation: a retry is safe, if this gate protects the write for this account. */
	unknownToGate(found) {
		const stays = {...found, state: 'unknown', outcome: 'unknown', next: '', advice: 'human'};
		if (found.operation)
			return {...stays, reason: `the gateway no longer has ${found.operation}; the write may have executed`};
		if (this.isPastGate)
			return this.withoutGate({...stays, isGate: false});
		if (this.mayBeOtherAccount())
			return {...stays, reason: OTHER_ACCOUNT};
		// It stays unknown: the record may have expired, or the earlier attempt may still arrive.
		return {...stays, next: 'send', advice: 'same_key', isAtOnce: !this.hasSent,
			reason: 'the gateway has no operation with this idempotency key'};
	}

	withoutGate(found) {
		if (found.isGate)
			return {...found, next: 'ask', reason: 'the status lookup got a response that is not from the gateway'};
		const unknown = {...found, state: 'unknown', outcome: 'unknown', next: '', advice: 'human', reason: NO_PROMISE};
		if (!this.isClaimed)
			return {...unknown, reason: 'there is no gateway to look up the outcome'};
		if (this.request.honoursKey && this.mayBeOtherAccount())
			return {...unknown, reason: OTHER_ACCOUNT};
		return this.request.honoursKey ? {...unknown, next: 'send', reason: null} : unknown;
	}

	settle(isStillOurs) {
		const found = this.finding;
		const isKept = found.answer && ['done', 'failed'].includes(found.state);
		const columns = {
			state: found.state, outcome: found.outcome, operation: found.operation,
			is_gate: Number(found.isGate || this.entry.is_gate), advice: found.advice, after_s: found.after,
			reason: found.reason,
			...(isKept ? this.kept(found.answer) : {status: null, headers: null, body: null, body_file: null})};
		if (found.isCredentialForeign)
			columns.credential = FOREIGN_MARK;
		if (!this.isClaimed) {
			this.entry = {...this.entry, ...columns};
			return;
		}
		try {
			this.entry = this.store.settle(this.entry.id, columns,
				{what: found.what, note: columns.reason ?? '', isStillOurs, isForgotten: found.isForgotten});
		} catch (error) {
			if (error instanceof Refused && ['done', 'failed'].includes(found.state)) // the caller is the last to hear of it
				throw new Unrecorded(`the outcome is known (${found.outcome}, status ${found.answer?.status ?? 'not known'}) ` +
					`but could not be saved: ${error.message}`);
			throw error;
		}
		this.isLetGo = !isStillOurs;
		this.finding = {...found, reason: columns.reason};
	}

	/* The columns of a final answer; a body that goes to a file is there before the journal says so. */
	kept(answer) {
		const isLarge = answer.body.length > BODY_BYTES_MAX;
		let path = this.request.output ?? (isLarge ? `${this.store.path}.answers/${this.entry.id}` : null);
		const kept = {status: answer.status, headers: headerLines(answer), body_file: null, body: isLarge ? null : answer.body};
		if (path === null)
			return kept;
		path = absolute(path);
		try {
			writeFile(path, answer.body);
		} catch (error) {
			if (!(error instanceof Refused))
				throw error;
			this.lostBody = isLarge ? answer.body : null; // the work is done: only the file is missing
			return {...kept, reason: this.finding.reason ?? error.message};
		}
		return {...kept, body_file: path};
	}
}

function writeFile(path, body) {
	const draft = `${path}.${process.pid}.part`;
	try {
		mkdirSync(dirname(path), {recursive: true, mode: 0o700});
		const file = openSync(draft, 'w', 0o600);
		try {
			for (let at = 0; at < body.length;)
				at += writeSync(file, body, at);
			fsyncSync(file);
		} finally {
			closeSync(file);
		}
		renameSync(draft, path);
	} catch (error) {
		try {
			rmSync(draft, {force: true});
		} catch {
			// What could not be made cannot be taken away; the first failure is the one to tell.
		}
		throw new Refused(`the response body cannot be written to ${path}: ${error.message}`);
	}
}
