/*
 * What still needs attention in a run: the lines that `counterfoil run` prints below its summary.
 */
import {h} from './render.js';
import {said, saidInParts, withCode, operationLink} from './dom.js';
import {table} from './list.js';

/* A user with an API key is not told the data directory. */
function command(text) {
	return text.includes(' --data ') ? h('code', null, said(text))
		: h('span', null, h('code', null, said(`${text} --admin '${location.origin}'`)), ' (with your API key in COUNTERFOIL_KEY)');
}

/* A command is in backticks, which its quoted path may contain too. */
function nextStep(text) {
	const forms = [withCode, command];

	return text.split(/`(counterfoil (?:'[^']*'|\\.|[^`'\\])*)`/).map((part, i) => part && forms[i % 2](part));
}

function itemRow(item) {
	const request = `${item.method ? item.method + ' ' : ''}${item.host || 'Other writes'}${item.path ?? ''}`;

	return h('tr', null, h('td', {class: 'name'}, h('code', null, saidInParts(request))), h('td', {class: 'what'}, said(item.text)),
		h('td', {class: 'what'}, nextStep(item.next)), h('td', null, item.operation ? operationLink(item.operation) : null));
}

const itemTable = (label, items) => table(label, ['Request', 'What happened', 'Next step', 'Operation'], items.map(itemRow));

export function runReport({attention, notes}) {
	return [attention && h('section', {class: 'run-report', 'aria-labelledby': 'attention-title'}, h('h2', {id: 'attention-title'}, 'Needs attention in this run'),
		itemTable('Needs attention', attention.items), Number(attention.omitted) ? h('p', {class: 'hint'}, `And ${attention.omitted} more.`) : null),
	notes?.length ? [h('h2', null, 'Notes'), itemTable('Notes', notes)] : null];
}
