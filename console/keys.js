/* What identifies a write to an operator, and why its retries were refused. */
import {h} from './render.js';
import {said, saidInParts, when, badge} from './dom.js';

const ARGUMENTS_SHOWN = 100;
const REFUSALS = {
	'request-differs': 'The request differs',
	'other-caller': 'Another caller',
	'key-reused': 'Key reused for another request',
	'approval-denied': 'Denied by an approver',
	'write-blocked': 'Blocked by an operator',
	'possible-repeat': 'A possible repeat',
	'response-not-retained': 'No stored response: 410',
	conflict: 'The request differs',
	refused: 'Stopped by a rule',
};

/* False if the gateway generated it, so that no client knows it. */
export const isClientKey = (token) => Boolean(token) && !token.startsWith('generated-');

/* The stored arguments of a `per: content` write, which the gateway has masked. Empty if it has none. */
function argumentsText(summary) {
	const text = [...Object.entries(summary?.fields ?? {}).filter(([, value]) => value && value !== '••••').map((field) => field.join('=')).join(', ')];

	return text.slice(0, ARGUMENTS_SHOWN).join('') + (text.length > ARGUMENTS_SHOWN ? '…' : '');
}

/* Its values with any task, content or path that is part of it. Empty if it has none. */
function keyText({summary, unique_per: per = [], task, path, fingerprint}, content) {
	const parts = {task: `task ${task ?? ''}`, content: content || argumentsText(summary) || `content ${fingerprint?.slice(0, 8)}`, path};

	return [summary?.business_key?.join(', '), ...per.map((name) => parts[name])].filter(Boolean).join(' · ');
}

/* Null if it has none. A list shows only its first lines. `content` stands for arguments that the page shows elsewhere. */
export function businessKey(operation, content) {
	const text = keyText(operation, content);

	if (operation.erased)
		return h('span', {class: 'quiet'}, 'erased');
	return text ? h('span', {class: 'key', title: text}, saidInParts(text)) : null;
}

/* To follow a heading, unless that already has the key. */
export function keyAfter(heading, operation) {
	return operation.erased || (heading ?? '').includes(keyText(operation)) ? null : [' ', businessKey(operation)];
}

export function keyCell(operation, others = [operation.token, ...operation.otherKeys ?? []]) {
	const key = businessKey(operation), tokens = others.filter((token) => isClientKey(token) && token !== key?.attributes.title);

	return h('td', null, key, tokens.map((token) => h('code', {class: key ? 'cut quiet' : 'cut', title: 'Idempotency key ' + token}, said(token))),
		key || tokens.length ? null : h('span', {class: 'quiet'}, '–'));
}

function refusalName({outcome, problem, differs_in: fields}) {
	return fields ? ['Differs in ', said(fields)] : REFUSALS[problem ?? outcome] ?? problem ?? outcome;
}

/* Why this request of a run was refused; otherwise null. */
export function refusalAt(operation, {at, outcome}) {
	const attempt = operation.attempts.find((each) => each.refused && each.at === at && each.outcome === outcome);

	return attempt ? [h('b', null, 'refused'), h('div', {class: 'refusals'}, h('div', {class: 'quiet'}, refusalName(attempt)))] : null;
}

/* `more` follows the number if older attempts are no longer stored. */
export function refusalMark({refused, refusals}, more) {
	return refused ? h('div', {class: 'refusals'}, badge(`${refused}${more} refused`, 'warn'), refusals.map((refusal) => h('div', {class: 'quiet'}, refusalName(refusal)))) : null;
}

export function refusalNotice({refused, refusals}) {
	return refused ? h('div', {class: 'notice'}, h('b', null, refused === 1 ? 'A retry was refused, and not sent.' : `${refused} retries were refused, and not sent.`),
		h('ul', null, refusals.map((refusal) => h('li', null, refusalName(refusal), ' (', h('code', null, refusal.problem ?? refusal.outcome), '), ',
			refusal.count > 1 ? `${refusal.count} times, last ` : null, when(refusal.at))))) : null;
}
