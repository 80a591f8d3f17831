/* A response that an operator supplies: its field, and the gateway's warnings, which the operator must confirm. */
import {h} from './render.js';
import {field, said} from './dom.js';
import {post} from './api.js';
import {bound, checkbox} from './form.js';

export const responseField = (form, label, disabled) =>
	field(label, h('textarea', {...bound(form, 'response'), rows: 4, required: true, spellcheck: 'false', disabled}),
		'What the upstream would have returned: a JSON body, an HTTP response as curl -i prints it, or an MCP tool result.');

/* Resolves an operation, or returns null if there is a warning first. `known` is a difference that a search has reported. */
export async function resolveChecked(id, {local}, body, known) {
	const path = `/api/operations/${id}/resolve`;

	if (body.response === undefined)
		return post(path, body);
	if (local.warning?.isConfirmed && local.warning.response === body.response)
		return post(path, {...body, confirm: true});
	const {difference, shape} = await post(path, {...body, dry_run: true});
	const text = [known ?? difference, shape].filter(Boolean).join(' ');

	local.warning = text ? {text, response: body.response} : null;
	return text ? null : post(path, body);
}

/* It is shown, and its tick counts, only for the response that was warned of. */
export function responseWarning({local: {warning}}, response) {
	return warning && warning.response === response ? [h('p', {class: 'notice', role: 'alert'}, 'Nothing was recorded yet. ', said(warning.text)),
		checkbox('confirm', 'Use it anyway. The client’s retry gets it as it is.', warning.isConfirmed, (isOn) => { warning.isConfirmed = isOn; })] : null;
}
