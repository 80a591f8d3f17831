/*
 * Whether the audit log matches what was signed: what the gate's own verification found, and a button.
 *
 * A run that begins or ends is told to a screen reader, what moves in between is not.
 */
import {h} from './render.js';
import {said, when, badge, count, facts, span} from './dom.js';
import {post} from './api.js';

const GOOD = {'ok': 'Every entry matches what was signed.', 'ok-unsealed': 'Every entry that a checkpoint covers matches what was signed.'};

const entries = (n) => count(Number(n), 'entry', 'entries');

/* A log that nobody has written yet is no finding. */
function isEmpty(last) {
	return last.result === 'missing-anchor' && Number(last.entries) === 0;
}

function tone(last) {
	if (last.result === null)
		return 'warn';
	if (isEmpty(last))
		return 'still';
	return GOOD[last.result] ? 'good' : 'bad';
}

function sentence(last) {
	return [badge(last.result ?? 'not finished', tone(last)), ' ', GOOD[last.result] ?? said(last.why ?? '')];
}

function firstBad(bad) {
	if (!bad)
		return null;
	return Number(bad.to) > Number(bad.from) ? `entry ${bad.from}, or a later one up to ${bad.to}` : `entry ${bad.from}`;
}

function found(last) {
	const seconds = (Date.parse(last.ended) - Date.parse(last.begun)) / 1000;
	const rows = [['Finished', [when(last.ended), seconds >= 1 ? `, in ${span(seconds)}` : '']]];

	if (last.result !== null)
		rows.push(['Checked', [entries(last.entries), Number(last.unsealed) ? `, ${last.unsealed} not yet covered by a checkpoint` : '']],
			['Checkpoint', last.head ? [entries(last.head.size), ', root ', h('code', null, said(String(last.head.root)))] : 'no checkpoint'],
			['First bad', firstBad(last.first_bad)],
			['Malformed', Number(last.unreadable) ? `${entries(last.unreadable)}, the first is ${last.first_unreadable}` : null],
			['Epochs', Number(last.epochs) > 1 ? `${last.epochs}, ${last.seals} of them ended` : null],
			['Erased', Number(last.erased) ? `${count(Number(last.erased), 'data key')}, ${entries(last.pruned)} pruned` : null]);
	return facts(rows);
}

function advice(last) {
	return tone(last) === 'bad' ? h('p', {class: 'notice'}, 'Do not modify the data directory. Verify a copy on another machine with your saved verifier key: ',
		h('code', null, 'counterfoil audit verify'), '.') : null;
}

export function verificationPanel({running, walked, last}, context) {
	async function press() {
		context.memory.verifyError = running ? null : await post('/api/audit/verify').then(() => null, (problem) => problem.message);
		await context.refresh();
	}
	return h('section', {class: 'panel', 'aria-labelledby': 'verification-title'}, h('h2', {id: 'verification-title'}, 'Verification'),
		h('p', {class: 'verified', role: 'status', 'aria-live': 'polite'}, running ? 'Verifying…' : last ? h('span', {key: last.ended}, sentence(last)) : 'Not verified since the gateway started.'),
		running ? h('p', {class: 'quiet'}, `${entries(walked)} so far`) : last && [found(last), advice(last)],
		h('p', {class: 'alert', role: 'alert'}, context.memory.verifyError),
		h('div', {class: 'buttons verify'}, h('button', {type: 'button', onclick: press, 'aria-describedby': 'verify-hint', 'aria-disabled': String(running)}, 'Verify now')),
		h('p', {class: 'hint', id: 'verify-hint'}, 'Rehashes every entry in the background and checks the signatures. For a check that does not trust this gateway, run ',
			h('code', null, 'counterfoil audit verify'), ' on another machine with your saved verifier key.'));
}
