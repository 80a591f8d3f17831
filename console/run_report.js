/*
 * What a run replayed and what needs attention: the lines that `counterfoil run` prints below its summary.
 */
import {h, replace, said, operationLink} from './dom.js';
import {get, query} from './api.js';
import {table} from './list.js';

/* A command is in backticks, and a --guard option ends the text. */
function nextStep(text) {
	return text.split(/`(.*)`|(--guard .*)/).map((part, i) => part && i % 3 ? h('code', null, said(part)) : part);
}

function itemRow(item) {
	const request = `${item.method ? item.method + ' ' : ''}${item.host || 'Other writes'}${item.path ?? ''}`;

	return h('tr', null, h('td', {class: 'what'}, h('code', null, said(request))), h('td', {class: 'what'}, said(item.text)),
		h('td', {class: 'what'}, nextStep(item.next)), h('td', null, item.operation ? operationLink(item.operation) : null));
}

function section({items, omitted}) {
	return h('section', {'aria-labelledby': 'attention-title'}, h('h2', {id: 'attention-title'}, 'Needs attention in this run'),
		table('Needs attention', ['Request', 'What happened', 'Next step', 'Operation'], items.map(itemRow)),
		Number(omitted) ? h('p', {class: 'hint'}, `And ${omitted} more.`) : null);
}

function replays(items) {
	return h('section', {'aria-labelledby': 'replayed-title'}, h('h2', {id: 'replayed-title'}, 'Replayed from other runs of the task'),
		table('Replayed', ['Request', 'What happened', 'Details', 'Operation'], items.map(itemRow)));
}

/* Stays empty without a run, or with nothing to report. */
export function runReport(id) {
	const element = h('div', {class: 'run-report'});
	let drawn = '';

	async function refresh() {
		const {attention, replayed} = (id ? (await get(query('/api/runs', {id}), true)).runs[0] : null) ?? {};
		const now = JSON.stringify([attention, replayed]);

		if (now !== drawn)
			replace(element, attention ? section(attention) : null, replayed ? replays(replayed) : null);
		drawn = now;
	}
	return {element, refresh};
}
