/*
 * What still needs attention in a run: the lines that `counterfoil run` prints below its summary.
 */
import {h, said, operationLink} from './dom.js';
import {table} from './list.js';

/* A user with an API key is not told the data directory. */
function command(text) {
	return text.includes(' --data ') ? h('code', null, said(text))
		: h('span', null, h('code', null, said(`${text} --admin '${location.origin}'`)), ' (with your API key in COUNTERFOIL_KEY)');
}

/* A command is in backticks, which its quoted path may contain too. */
function nextStep(text) {
	const forms = [(part) => part, command];

	return text.split(/`(counterfoil (?:'[^']*'|\\.|[^`'\\])*)`/).map((part, i) => part && forms[i % 2](part));
}

function itemRow(item) {
	const request = `${item.method ? item.method + ' ' : ''}${item.host || 'Other writes'}${item.path ?? ''}`;

	return h('tr', null, h('td', {class: 'what'}, h('code', null, said(request))), h('td', {class: 'what'}, said(item.text)),
		h('td', {class: 'what'}, nextStep(item.next)), h('td', null, item.operation ? operationLink(item.operation) : null));
}

export function runReport(attention) {
	return attention && h('section', {class: 'run-report', 'aria-labelledby': 'attention-title'}, h('h2', {id: 'attention-title'}, 'Needs attention in this run'),
		table('Needs attention', ['Request', 'What happened', 'Next step', 'Operation'], attention.items.map(itemRow)),
		Number(attention.omitted) ? h('p', {class: 'hint'}, `And ${attention.omitted} more.`) : null);
}
