/* Shows the gateway's warnings about a supplied response, and has the operator confirm them. */
import {h, replace, said} from './dom.js';
import {post} from './api.js';

/**
 * send() posts a decision, or returns null after showing warnings. A tick counts only for the response that was warned of.
 * @param {string | null} [known] a difference that a search has reported
 * @returns {{element: HTMLElement, send: (path: string, body: {response?: string}) => Promise<object | null>}}
 */
export function responseCheck(known) {
	const element = h('div', {role: 'alert'}), tick = h('input', {type: 'checkbox', name: 'confirm'});
	let warnedOf;

	async function send(path, body) {
		if (body.response === undefined)
			return post(path, body);
		if (tick.checked && warnedOf === body.response)
			return post(path, {...body, confirm: true});
		replace(element);
		tick.checked = false;
		const {difference, shape} = await post(path, {...body, dry_run: true});
		const warnings = [known ?? difference, shape].filter(Boolean);

		if (!warnings.length)
			return post(path, body);
		warnedOf = body.response;
		replace(element, h('p', {class: 'notice'}, 'Nothing was recorded yet. ', said(warnings.join(' '))),
			h('label', {class: 'check'}, tick, 'Use it anyway. The client’s retry gets it as it is.'));
		return null;
	}
	return {element, send};
}
