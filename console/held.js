/*
 * Requests that an operation held as possible repeats, beside its own result. A held request is no
 * operation, so it is stored with the earlier one.
 */
import {h} from './render.js';
import {said, when, state, badge, operationLink, runLink} from './dom.js';
import {requestContents, storedResponse} from './contents.js';

/* A retry of an unknown write is held too, but is settled by resolving that write. */
export const isPossibleRepeat = (attempt) => attempt.held && attempt.outcome !== 'unknown';

export const isAllowed = (operation, attempt) => operation.repeat_allowed?.at >= attempt.at;

function heldRequests(requests, attempt, context) {
	if (attempt.problem === 'possible-repeat')
		return h('p', {class: 'hint'}, 'It was refused once, and not sent. The same request again is sent.');
	if (!requests.length) {
		return h('p', {class: 'hint'}, context.may('operate') ?
			'The request is not available: previews are turned off, it belongs to another account, or newer requests have replaced it.' : 'Only operators can see the request.');
	}
	return requests.map(({at, run, request}) => [requestContents(request), h('p', {class: 'hint'}, 'Refused ', when(at), run ? [' in ', runLink(run)] : null)]);
}

function permission({at, used}) {
	return h('p', {role: 'status'}, 'Allowed ', when(at), '. ', used ? 'A request has used the permission.' : null);
}

/* Null if it held nothing, or nothing of `run`. */
export function heldCard(operation, context, run) {
	const isOfRun = (item) => !run || item.run === run;
	const last = operation.attempts.filter(isOfRun).findLast(isPossibleRepeat);
	const requests = (operation.held_requests ?? []).filter(isOfRun);

	if (!last)
		return null;
	return h('article', {class: 'card held-write', key: operation.id, 'data-operation': operation.id},
		h('header', {class: 'card-head'}, h('h2', {class: 'summary'}, 'Refused as a possible repeat'), isAllowed(operation, last) ? badge('Allowed', 'good') : null),
		h('div', {class: 'columns'},
			h('section', {class: 'contents'}, h('h3', null, 'Refused request'), heldRequests(requests, last, context)),
			h('div', {class: 'contents'}, storedResponse(operation, context, 'h3', 'Earlier result') ?? h('h3', null, 'Earlier write'),
				h('p', {class: 'hint'}, state(operation.state), ' ', said(operation.reference), ' ', operationLink(operation.id)))),
		isAllowed(operation, last) ? h('div', {class: 'card-actions'}, permission(operation.repeat_allowed)) : null);
}
