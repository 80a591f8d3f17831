/*
 * Resolving many unknown operations. A dry run fixes the selection, and only those operations are
 * resolved, each at the attempt number it had then.
 */
import {h, replace, field, count} from './dom.js';
import {post} from './api.js';
import {formatted} from './list.js';
import {isSentIfNotExecuted, operationTable} from './operations.js';

const PATH = '/api/operations/resolve';
const PER_REQUEST = 500, PREVIEW = 5;
const OUTCOMES = [
	['Not executed: allow a retry', {happened: false, retry: true}, 'Each is sent when its client retries. If one was executed, that duplicates it.'],
	['Not executed: mark as failed', {happened: false, retry: false}, 'They are never sent, and their clients’ retries get an error.'],
	['Executed, without responses: retries get 410', {happened: true},
		'They are never sent again. Each client’s retry gets 410 until you add the response. To give it a result now, resolve the write on its own card.'],
];

async function dryRun(operations, filter) {
	const found = [];
	let cursor;

	do {
		const selection = operations.length ? {operations} : {filter: {...filter, cursor}};
		const page = await post(PATH, {...selection, dry_run: true, happened: true, why: 'dry run'});
		found.push(...page.results.filter((item) => item.result === 'would_resolve').map((item) => ({...item.operation, warning: item.reference_warning})));
		cursor = page.next;
	} while (cursor);
	return found;
}

function confirmation(found, close) {
	const outcome = h('select', {name: 'outcome', required: true}, h('option', {value: ''}, 'Choose…'), OUTCOMES.map(([label], i) => h('option', {value: i}, label)));
	const why = h('textarea', {rows: 2, name: 'why', required: true, maxlength: 2000});
	const send = h('button', {type: 'submit', class: 'danger'}, `Resolve ${count(found.length, 'operation')}`);
	const alert = h('p', {class: 'alert', role: 'alert'});
	const warned = found.filter((operation) => operation.warning), warning = h('div', {role: 'status'});
	const sent = found.filter(isSentIfNotExecuted).length;
	let done = 0, resolved = 0;

	outcome.addEventListener('change', () => {
		const [, {happened, retry} = {}, effect] = OUTCOMES[outcome.value] ?? [];

		replace(warning, effect && !(retry && sent === found.length) ? h('p', {class: 'effect'}, effect) : null,
			happened && warned.length ? h('p', {class: 'notice'}, `For ${formatted(warned.length)} of these: ${warned[0].warning} You can add it later on each operation’s page.`) : null,
			retry && sent ? h('p', {class: 'notice'}, `The gateway sends ${formatted(sent)} of these at once, which duplicates any that was executed. Do not make them another way.`) : null);
	});

	async function submit(event) {
		const decision = {...OUTCOMES[outcome.value][1], why: why.value.trim()};

		event.preventDefault();
		send.disabled = true;
		try {
			for (; done < found.length; done += PER_REQUEST) {
				const operations = found.slice(done, done + PER_REQUEST).map(({id, epoch}) => ({id, epoch}));
				resolved += (await post(PATH, {...decision, operations})).resolved;
			}
			close(`Resolved ${count(resolved, 'operation')}.` + (resolved < found.length ? ` Skipped ${formatted(found.length - resolved)} that had changed or could not be saved.` : ''));
		} catch (problem) {
			alert.textContent = `${problem.message} Resolved so far: ${formatted(resolved)}.`;
			send.disabled = false;
		}
	}
	return h('section', {class: 'panel bulk'}, h('h2', null, `${count(found.length, 'operation')} will be resolved`),
		operationTable(found.slice(0, PREVIEW), 'Selection'),
		found.length > PREVIEW ? h('p', {class: 'hint'}, `and ${formatted(found.length - PREVIEW)} more`) : null,
		h('form', {class: 'answer-form', onsubmit: submit},
			field('Outcome at the upstream', outcome, 'It must be true of every one.'),
			warning, field('Evidence', why), alert,
			h('div', {class: 'buttons'}, send, h('button', {type: 'button', class: 'plain', onclick: () => close('')}, 'Back'))));
}

/* show() takes the number of operations that match `filter`, and those that are ticked. */
export function bulkResolver(filter, onResolved) {
	const start = h('button', {type: 'button', hidden: true, onclick: preview});
	const panel = h('div'), status = h('p', {class: 'done', role: 'status'});
	let ticked = [];

	function close(message) {
		replace(panel);
		status.textContent = message;
		start.focus();
		onResolved();
	}

	async function preview() {
		try {
			const found = await dryRun(ticked.map(({id, epoch}) => ({id, epoch})), filter);
			status.textContent = found.length ? '' : 'Nothing is left to resolve.';
			replace(panel, found.length ? confirmation(found, close) : null);
			panel.querySelector('select')?.focus();
		} catch (problem) {
			status.textContent = problem.message;
		}
	}

	function show(total, operations) {
		ticked = operations;
		start.hidden = !total;
		start.textContent = ticked.length ? `Resolve ${ticked.length} selected…` : total === 1 ? 'Resolve 1 operation…' : `Resolve all ${formatted(total)}…`;
	}
	return {element: h('div', null, h('div', {class: 'buttons pager'}, start, status), panel), show};
}
