/*
 * The two answers to an unknown write. By default each gives the client's retry a result, and each form
 * says what it will cause before it is sent.
 *
 * A form takes its card, which has `operation`, close() and done(text).
 */
import {h, field, replace} from './dom.js';
import {post} from './api.js';
import {isResolvableJob, isSentIfNotExecuted, responseInput} from './operations.js';
import {responseCheck} from './response_check.js';

const UNCOMPARED = 'There was no earlier response to compare this result with, so the client may expect other fields. To replace it later, run:';

function checkbox(name, label, checked) {
	const input = h('input', {type: 'checkbox', name, checked});

	return {input, element: h('label', {class: 'check'}, input, label)};
}

const seenEpoch = (operation) => (operation.needs_operator || !isResolvableJob(operation) ? operation.epoch : undefined);

/* `effect` describes the current input, and `outcome` the operation as the decision left it. */
function answerForm(card, {label, style, evidence, epoch = seenEpoch(card.operation), controls, difference, values, effect, outcome}) {
	const {operation} = card, check = responseCheck(difference);
	const why = h('textarea', {rows: 2, name: 'why', required: true, maxlength: 2000}, evidence);
	const shown = h('p', {class: 'effect', role: 'status'}, effect()), alert = h('p', {class: 'alert', role: 'alert'});
	const send = h('button', {type: 'submit', class: style}, label);

	async function submit(event) {
		event.preventDefault();
		if (!why.value.trim()) {
			alert.textContent = 'Describe how you checked the outcome.';
			why.focus();
			return;
		}
		send.disabled = true;
		try {
			const resolved = await check.send(`/api/operations/${encodeURIComponent(operation.id)}/resolve`, {...values(), why: why.value.trim(), epoch});

			replace(alert);
			if (resolved) {
				card.done(outcome(resolved));
				return;
			}
		} catch (problem) {
			alert.textContent = problem.message;
		}
		send.disabled = false;
	}
	return h('form', {class: 'answer-form', onsubmit: submit, onchange: () => { shown.textContent = effect(); }},
		field('Evidence', why, 'How you checked the outcome. It goes into the audit log.'), controls, shown, check.element, alert,
		h('div', {class: 'buttons'}, send, h('button', {type: 'button', class: 'plain', onclick: () => card.close()}, 'Back')));
}

function afterExecuted({state, response}) {
	if (state === 'running')
		return 'Recorded as a job that has not finished. The gateway follows it.';
	return `Recorded as executed. The client’s retry gets ${response?.kept ? 'the stored response' : '410 until you add a response'}.`;
}

/* A job already has a stored response: the one that accepted it. */
export function executedForm(card) {
	const {operation} = card, hasStored = isResolvableJob(operation) && operation.response?.kept;
	const response = responseInput('Response to replay');
	const reference = h('input', {name: 'reference', autocomplete: 'off', spellcheck: 'false'});
	const omit = checkbox('no_response', hasStored ? 'Keep the stored response' : 'I have no response. The client’s retry will get 410.', hasStored);
	const withoutOne = hasStored ? 'the response that accepted the job' : '410, so its job may fail until you add a response';

	response.input.disabled = omit.input.checked;
	omit.input.addEventListener('change', () => { response.input.disabled = omit.input.checked; });
	return answerForm(card, {
		label: 'Mark as executed',
		style: 'primary',
		controls: [response.element, omit.element, field('Upstream resource ID (optional)', reference),
			operation.reference_warning ? h('p', {class: 'notice'}, operation.reference_warning, ' You can add it later on the operation’s page.') : null],
		values: () => ({happened: true, reference: reference.value.trim() || undefined, ...(omit.input.checked ? {} : response.values())}),
		effect: () => `The write is never sent again. The client’s retry gets ${omit.input.checked ? withoutOne : 'this response'}.`,
		outcome: afterExecuted,
	});
}

/* For a hit of a search at attempt `epoch`. Only `preview` is shown, because `response` is not masked. */
export function foundForm(card, {response, difference}, preview, epoch) {
	const {id} = card.operation, notice = h('div', {role: 'status'});
	let caveat = '';

	/* Submitting repeats this check, and shows its errors. */
	post(`/api/operations/${encodeURIComponent(id)}/resolve`, {happened: true, response, why: 'dry run', dry_run: true}).then(({uncompared}) => {
		caveat = uncompared ? ` ${UNCOMPARED} counterfoil op resolve ${id} --happened --response FILE --why REASON` : '';
		replace(notice, caveat ? h('p', {class: 'notice'}, caveat) : null);
	}, () => {});
	return answerForm(card, {
		label: 'Mark as executed',
		style: 'primary',
		evidence: 'A search of the upstream found it.',
		epoch,
		difference,
		controls: [preview, notice, h('div', {class: 'buttons'}, h('button', {type: 'button', onclick: () => card.ask(() => executedForm(card))}, 'Type the response instead…'))],
		values: () => ({happened: true, response}),
		effect: () => 'The write is never sent again. The client’s retry gets this result as it is.',
		outcome: (resolved) => afterExecuted(resolved) + caveat,
	});
}

function blockedRetry({unique_per: hasBusinessKey}) {
	return hasBusinessKey ? 'The client’s retry gets 403 until you free its business key.' : 'The client’s retry gets an error.';
}

function effectOfRetry(operation) {
	if (isSentIfNotExecuted(operation))
		return 'The gateway sends the write at once, and the client’s retry gets its result. If the upstream did execute it, this duplicates it.';
	if (operation.next_action?.if_not_executed === 'retry')
		return 'The client’s retry is sent, and gets the upstream’s response. If the upstream did execute the write, this duplicates it.';
	return 'This write is cancelled, because its business key has expired. The client’s retry is sent as a new write.';
}

/* The dispatcher may already have sent it. */
function afterRetryAllowed({state, next_action: next}) {
	if (state === 'cancelled')
		return 'It will not be sent.';
	return next?.what === 'retry' && state === 'queued' ? 'It is sent only if its client retries.' : 'The gateway sends it again now. Do not make it another way.';
}

export function notExecutedForm(card, evidence, epoch) {
	const {operation} = card;
	const retry = checkbox('retry', isSentIfNotExecuted(operation) ? 'Allow a retry, which the gateway sends at once' : 'Allow a retry', true);

	return answerForm(card, {
		label: 'Mark as not executed',
		style: 'danger',
		evidence,
		epoch,
		controls: retry.element,
		values: () => ({happened: false, retry: retry.input.checked}),
		effect: () => (retry.input.checked ? effectOfRetry(operation) : `The write is never sent. ${blockedRetry(operation)}`),
		outcome: (resolved) => `Recorded as not executed. ${retry.input.checked ? afterRetryAllowed(resolved) : `It will not be sent. ${blockedRetry(operation)}`}`,
	});
}
