/*
 * Searches an unknown write's upstream with the write's own credential, and offers the hits as its response.
 * A search decides nothing: the operator confirms one of the two answers afterwards.
 */
import {h, replace, said, count, field, operationLink} from './dom.js';
import {post} from './api.js';
import {responseContents} from './contents.js';
import {foundForm, notExecutedForm} from './resolve.js';

const DIFFERING_SHOWN = 5;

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

/* The gateway lists the closest hits first. */
function resultOf({epoch, target, failed, note, omitted, hits}, card) {
	const usable = hits.filter((hit) => hit.response), others = hits.filter((hit) => !hit.response);
	const exact = usable.filter((hit) => !hit.difference), differing = usable.filter((hit) => hit.difference);
	const button = (text, form) => h('div', {class: 'buttons'}, h('button', {type: 'button', onclick: () => card.ask(form)}, text));
	const offer = (hit) => h('div', {class: 'hit'}, hitContents(hit), button('Use this result…', () => foundForm(card, hit, hitContents(hit), epoch)));
	const fold = (summary, isOpen, items) => (items.length ? h('details', {class: 'fold', open: isOpen}, h('summary', null, summary), items) : null);
	const shown = exact.some((hit) => !hit.result_of) ? 0 : DIFFERING_SHOWN, rest = differing.slice(shown);

	return [
		h('p', {class: 'done'}, h('code', null, said(`GET ${target}`)), failed ? ' failed, so it shows nothing about the write.' :
			` found ${exact.length ? count(exact.length, 'possible result') : hits.length || omitted ? `${count(hits.length + omitted, 'result')}, but no exact match` : 'nothing'}.`),
		note ? h('p', {class: 'notice'}, said(note)) : null,
		omitted ? h('p', {class: 'notice'}, `Results not shown: ${omitted}. Narrow the search.`) : null,
		[...exact, ...differing.slice(0, shown)].map(offer),
		fold(`${count(rest.length, 'result')} with differences`, false, rest.map(offer)),
		fold(`${count(others.length, 'result')} cannot be used`, !usable.length && others.length === 1, others.map((hit) => h('div', {class: 'hit'}, hitContents(hit)))),
		!failed && !omitted && exact.every((hit) => hit.result_of) ? [
			h('p', null, 'This does not prove that the write was not made. The search may be wrong or cover only one page, or the upstream may still be processing the write.',
				hits.length > exact.length ? ' If the upstream reformats values, one of the results above may be this write’s.' : null),
			button('Mark as not executed…', () => notExecutedForm(card, differing.length ? undefined : 'A search of the upstream did not find it.', epoch))] : null,
	];
}

function hitContents({preview, refusal, difference, result_of: owner}) {
	return h('div', {class: 'contents'}, responseContents(preview), refusal ?? difference ? h('p', {class: 'hint'}, said(refusal ?? difference)) : null,
		owner ? h('p', {class: 'notice'}, 'This is already the result of ', operationLink(owner), ', so this write probably did not make it.') : null);
}
