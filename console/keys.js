/* What identifies a write to an operator, and why its retries were refused. */
import {h, said, when, badge} from './dom.js';

const REFUSALS = {
	'request-differs': 'the request differs',
	'other-caller': 'another caller',
	'key-reused': 'key reused for another request',
	'write-blocked': 'blocked by an operator',
	'response-not-retained': 'no stored response (410)',
	conflict: 'the request differs',
	refused: 'by a rule',
};

/* False if the gateway generated it, so that no client knows it. */
export const isClientKey = (token) => Boolean(token) && !token.startsWith('generated-');

/* Its values with any task, content or path that is part of it. Empty if it has none. */
function keyText({summary, unique_per: per = [], task, path, fingerprint}) {
	const parts = {task: `task ${task ?? ''}`, content: `content ${fingerprint?.slice(0, 8)}`, path};

	return [summary?.business_key?.join(', '), ...per.map((name) => parts[name])].filter(Boolean).join(' · ');
}

/* Null if it has none. A list shows only its first lines. */
export function businessKey(operation) {
	const text = keyText(operation);

	if (operation.erased)
		return h('span', {class: 'quiet'}, 'erased');
	return text ? h('span', {class: 'key', title: text}, said(text)) : null;
}

export function keyCell(operation, others = [operation.token, ...operation.otherKeys ?? []]) {
	const key = businessKey(operation), tokens = others.filter(isClientKey);

	return h('td', null, key, tokens.map((token) => h('code', {class: key ? 'cut quiet' : 'cut', title: 'Idempotency key ' + token}, said(token))),
		key || tokens.length ? null : h('span', {class: 'quiet'}, '–'));
}

function refusalName({outcome, problem, differs_in: fields}) {
	return fields ? ['differs in ', said(fields)] : REFUSALS[problem ?? outcome] ?? (problem ?? outcome).replaceAll('-', ' ');
}

/* `more` follows the number if older attempts are no longer stored. */
export function refusalMark({refused, refusals}, more) {
	return refused ? h('div', {class: 'refusals'}, badge(`${refused}${more} refused`, 'warn'), refusals.map((refusal) => h('div', {class: 'quiet'}, refusalName(refusal)))) : null;
}

export function refusalNotice({refused, refusals}) {
	return refused ? h('div', {class: 'notice'}, h('b', null, refused === 1 ? 'A retry was refused, and not sent.' : `${refused} retries were refused, and not sent.`),
		h('ul', null, refusals.map((refusal) => h('li', null, h('code', null, refusal.problem ?? refusal.outcome), ': ', refusalName(refusal), ', ',
			refusal.count > 1 ? `${refusal.count} times, last ` : null, when(refusal.at))))) : null;
}
