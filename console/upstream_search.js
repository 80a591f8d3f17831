/*
 * Searches an unknown write's upstream with the write's own credential, and offers the hits as its response.
 * A search decides nothing: the operator confirms one of the two answers afterwards.
 */
import {h, replace, said, count, field, operationLink} from './dom.js';
import {post} from './api.js';
import {responseContents} from './contents.js';
import {foundForm, notExecutedForm} from './resolve.js';

/* The last search of each route, because the next write usually needs the same. One with typed values would miss it. */
const searches = new Map();

export const isSearchable = ({state, method}) => state === 'unknown' && method !== 'tools/call';
export const maySearch = (session) => session.credential === 'admin-token';

export function searchForm(card) {
	const {operation} = card, route = JSON.stringify([operation.upstream, operation.method, operation.path]);
	const input = h('input', {name: 'search', required: true, value: searches.get(route) ?? `GET ${operation.path}`,
		autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false'});
	const send = h('button', {type: 'submit', class: 'primary'}, 'Search');
	const alert = h('p', {class: 'alert', role: 'alert'}), results = h('div', {class: 'hits', tabindex: -1});

	async function submit(event) {
		const search = input.value.trim();

		event.preventDefault();
		send.disabled = true;
		replace(alert);
		replace(results);
		try {
			replace(results, resultOf(await post(`/api/operations/${encodeURIComponent(operation.id)}/search`, {search}), card));
			if (search.includes('{'))
				searches.set(route, search);
			results.focus();
		} catch (problem) {
			alert.textContent = problem.message;
		}
		send.disabled = false;
	}
	return h('form', {class: 'answer-form', onsubmit: submit},
		field('Request that would find this write', input, ['A name in braces stands for that field of the write, as in ', h('code', null, 'GET /orders?ref={ref}'),
			'. It is sent once with the write’s credential, and audited.']),
		h('div', {class: 'buttons'}, send, h('button', {type: 'button', class: 'plain', onclick: () => card.close()}, 'Back')), alert, results);
}

function resultOf({epoch, target, status, note, omitted, hits}, card) {
	const usable = hits.filter((hit) => hit.response), others = hits.filter((hit) => !hit.response);
	const isAnswered = (status >= 200 && status < 300) || status === 404;
	const button = (text, form) => h('div', {class: 'buttons'}, h('button', {type: 'button', onclick: () => card.ask(form)}, text));

	return [
		h('p', {class: 'done'}, h('code', null, said(`GET ${target}`)), isAnswered ? ` found ${usable.length ? count(usable.length, 'possible result') : hits.length ? 'no usable result' : 'nothing'}.` : ' failed.'),
		note ? h('p', {class: 'notice'}, said(note)) : null,
		omitted ? h('p', {class: 'notice'}, `Results not shown: ${omitted}. Narrow the search.`) : null,
		usable.map((hit) => h('div', {class: 'hit'}, hitContents(hit), button('Use this result…', () => foundForm(card, hit.response, hitContents(hit), epoch)))),
		others.length ? h('details', {class: 'fold', open: !usable.length && others.length === 1}, h('summary', null, `${count(others.length, 'result')} cannot be used`),
			others.map((hit) => h('div', {class: 'hit'}, hitContents(hit)))) : null,
		isAnswered && !omitted && usable.every((hit) => hit.result_of) ? [
			h('p', null, 'This does not prove that the write was not made. The search may be wrong or cover only one page, or the upstream may still be processing the write.',
				others.length ? ' If the upstream changes values, one of the results above may be this write’s.' : null),
			button('Mark as not executed…', () => notExecutedForm(card, 'A search of the upstream did not find it.', epoch))] : null,
	];
}

function hitContents({preview, refusal, result_of: owner}) {
	return h('div', {class: 'contents'}, responseContents(preview), refusal ? h('p', {class: 'hint'}, said(refusal)) : null,
		owner ? h('p', {class: 'notice'}, 'This is already the result of ', operationLink(owner), ', so this write probably did not make it.') : null);
}
