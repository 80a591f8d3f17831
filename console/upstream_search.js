/*
 * Searches an unknown write's upstream with the write's own credential, and offers the hits as its response.
 * A search decides nothing: the operator confirms one of the two answers afterwards.
 */
import {h, focus} from './render.js';
import {button, said, count, field, operationLink} from './dom.js';
import {post} from './api.js';
import {responseContents} from './contents.js';
import {draftOf} from './drafts.js';
import {bound} from './form.js';

const DIFFERING_SHOWN = 5;

/* The last search of each route that worked, because the next write usually needs the same. One with typed values would miss it. */
const searches = new Map();

export const isSearchable = ({state, method}) => state === 'unknown' && method !== 'tools/call';
export const maySearch = (session) => session.credential === 'admin-token';

export function searchForm(operation, card) {
	const form = draftOf(operation.id, 'search'), {local} = form, route = JSON.stringify([operation.upstream, operation.method, operation.path]);
	const input = bound(form, 'search', searches.get(route) ?? `GET ${operation.path}`), search = input.value.trim();

	async function submit(event) {
		event.preventDefault();
		if (local.isBusy)
			return;
		Object.assign(local, {isBusy: true, error: null, result: null});
		form.search = search;
		try {
			local.result = await post(`/api/operations/${operation.id}/search`, {search});
			if (search.includes('{') && !local.result.failed)
				searches.set(route, search);
		} catch (problem) {
			local.error = problem.message;
		}
		local.isBusy = false;
		focus(`[data-operation="${operation.id}"] form:focus-within .hits`);
	}
	return h('form', {class: 'answer-form', key: 'search', onsubmit: submit, onkeydown: ({key}) => key === 'Escape' && card.back()},
		field('Request that would find this write', h('input', {...input, required: true, autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false'}),
			['A name in braces stands for that field of the write, as in ', h('code', null, 'GET /orders?ref={ref}'), '. It is sent once with the write’s credential, and audited.']),
		h('div', {class: 'buttons'}, h('button', {type: 'submit', class: 'primary', 'aria-disabled': local.isBusy && 'true'}, 'Search'), button('Back', card.back, 'plain'),
			h('span', {class: 'quiet', role: 'status'}, local.isBusy && 'Searching the upstream…')),
		h('p', {class: 'alert', role: 'alert'}, local.error),
		local.result && h('div', {class: 'hits', tabindex: -1}, local.result.revision === operation.revision ? resultOf(local.result, operation, card) :
			h('p', {class: 'notice changed'}, 'This write has changed since that search, so its results may be wrong now. Search again.')));
}

/* The gateway lists the closest hits first. */
function resultOf({target, failed, note, omitted, hits}, operation, card) {
	const answer = (label, name, evidence, hit) => h('div', {class: 'buttons'}, button(label, () => {
		const form = draftOf(operation.id, name);

		form.evidence = evidence;
		form.local.hit = hit;
		card.open(name);
	}));
	const usable = hits.filter((hit) => hit.response), others = hits.filter((hit) => !hit.response);
	const exact = usable.filter((hit) => !hit.difference), differing = usable.filter((hit) => hit.difference);
	const offer = (hit) => h('div', {class: 'hit'}, hitContents(hit), answer('Use this result…', 'found', 'A search of the upstream found it.', hit));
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
			answer('Mark as not executed…', 'not-executed', differing.length ? null : 'A search of the upstream did not find it.')] : null,
	];
}

function hitContents({preview, refusal, difference, reference, result_of: owner}) {
	return h('div', {class: 'contents'}, reference ? h('h3', null, 'ID ', said(reference)) : null, responseContents(preview), refusal ?? difference ? h('p', {class: 'hint'}, said(refusal ?? difference)) : null,
		owner ? h('p', {class: 'notice'}, 'The write that has this ID already is ', operationLink(owner), '.') : null);
}
