/*
 * Requests that an operation held as possible repeats, beside its own result. A held request is no
 * operation, so it is stored with the earlier one, and that is also what "Allow once" names.
 */
import {h, said, when, state, badge, operationLink, runLink} from './dom.js';
import {post} from './api.js';
import {requestContents, storedResponse} from './contents.js';

/* A retry of an unknown write is held too, but is settled by resolving that write. */
export const isPossibleRepeat = (attempt) => attempt.held && attempt.outcome !== 'unknown';

export const isAllowed = (operation, attempt) => operation.repeat_allowed?.at >= attempt.at;

function heldRequests(requests, context) {
	if (!requests.length) {
		return h('p', {class: 'hint'}, context.may('operate') ?
			'The request is not available: previews are turned off, it belongs to another account, or newer requests have replaced it.' : 'Only operators can see the request.');
	}
	return requests.map(({at, run, request}) => [requestContents(request), h('p', {class: 'hint'}, 'Refused ', when(at), run ? [' in ', runLink(run)] : null)]);
}

function allowForm(operation, differs, done) {
	const label = 'Reason for the audit log (optional)';
	const why = h('input', {name: 'why', maxlength: 2000, autocomplete: 'off', placeholder: label, 'aria-label': label});
	const button = h('button', {type: 'submit', class: 'primary'}, 'Allow once');
	const alert = h('p', {class: 'alert', role: 'alert'});

	async function allow(event) {
		event.preventDefault();
		button.disabled = true;
		try {
			await post(`/api/operations/${encodeURIComponent(operation.id)}/repeat`, {why: why.value.trim(), allows: differs ? 'different' : undefined});
			why.blur();
			done();
		} catch (problem) {
			alert.textContent = problem.message;
			button.disabled = false;
		}
	}
	return h('form', {onsubmit: allow},
		h('p', null, 'If this is a new write, allow it and have the client send it again. It then executes in addition to the earlier one.',
			differs ? ' That run may also send other writes to this route.' : null),
		h('div', {class: 'allow'}, why, button), alert);
}

function decision(operation, last, differs, context, done) {
	if (isAllowed(operation, last)) {
		return h('p', {role: 'status'}, 'Allowed ', when(operation.repeat_allowed.at), '. ',
			operation.repeat_allowed.used ? 'A request has used the permission.' : 'Nothing was sent yet: have the client send the request again.');
	}
	return context.may('operate') ? allowForm(operation, differs, done) : h('p', {class: 'quiet'}, 'Your role cannot allow writes.');
}

/* Null if it held nothing, or nothing of `run`. `response` is for storedResponse(). */
export function heldCard(operation, context, response, done, run) {
	const isOfRun = (item) => !run || item.run === run;
	const last = operation.attempts.filter(isOfRun).findLast(isPossibleRepeat);
	const requests = (operation.held_requests ?? []).filter(isOfRun);

	if (!last)
		return null;
	return h('article', {class: 'card held-write', 'data-operation': operation.id},
		h('header', {class: 'card-head'}, h('h2', {class: 'summary'}, 'Refused as a possible repeat'), isAllowed(operation, last) ? badge('Allowed', 'good') : null),
		h('div', {class: 'columns'},
			h('section', {class: 'contents'}, h('h3', null, 'Refused request'), heldRequests(requests, context)),
			h('div', {class: 'contents'}, storedResponse(operation, context, response, 'h3', 'Earlier result') ?? h('h3', null, 'Earlier write'),
				h('p', {class: 'hint'}, state(operation.state), ' ', said(operation.reference), ' ', operationLink(operation.id)))),
		h('div', {class: 'card-actions'}, decision(operation, last, requests[0]?.differs, context, done)));
}
