/*
 * Resolving or dismissing many operations. A dry run fixes the selection, and each operation is decided only in the state that it had then.
 * While the form is open, one that changes leaves the selection, and the form says so.
 */
import {h, focus} from './render.js';
import {button, field, count} from './dom.js';
import {getOperation, orNull, post} from './api.js';
import {draftOf} from './drafts.js';
import {bound, decisionForm, leaveForm, obsoleteForm, reasonField} from './form.js';
import {formatted} from './list.js';
import {operationTable} from './operations.js';

const PER_REQUEST = 500, PREVIEW = 5;
const OUTCOMES = [
	['Not executed: allow a retry', {happened: false, retry: true}],
	['Not executed: mark as failed', {happened: false, retry: false}, 'They are never sent, and their clients’ retries get an error.'],
	['Executed, without responses: retries get 410', {happened: true},
		'They are never sent again. Each client’s retry gets 410 until you add the response. To give it a result now, resolve the write on its own card.'],
];
/* By what follows "not executed": for all of them, and for some. */
const RETRIES = {
	send: ['The gateway sends each at once.', (n) => `The gateway sends ${formatted(n)} at once.`],
	retry: ['Each is sent when its client retries.', (n) => `${count(n, 'is sent when its client retries', 'are sent when their clients retry')}.`],
	none: ['Each is cancelled, and its client’s retry is a new write.', (n) => `${count(n, 'is', 'are')} cancelled, and a client’s retry is a new write.`],
};

export const isDismissible = (operation) => operation.remedies?.includes('dismiss');

/* Yields the results for `operations`, or else for all that match `filter`. */
async function* resolveAll(body, operations, filter, isRefresh) {
	for (let i = 0, cursor; filter ? !i || cursor : i < operations.length; i += PER_REQUEST) {
		const selection = filter ? {filter: {...filter, cursor}} : {operations: operations.slice(i, i + PER_REQUEST).map(({id, revision}) => ({id, revision}))};
		const page = await post('/api/operations/resolve', {...body, ...selection}, isRefresh);

		cursor = page.next;
		yield* page.results;
	}
}

/* The same results from one request each. A listed operation has no revision yet. */
async function* dismissAll({why, dry_run: isDryRun}, operations) {
	for (const {id, revision} of operations) {
		if (isDryRun) {
			const operation = await orNull(getOperation(id));

			if (operation && isDismissible(operation) && operation.revision === (revision ?? operation.revision))
				yield {id, revision: operation.revision, operation, result: 'would_dismiss'};
		} else {
			yield await post(`/api/operations/${id}/dismiss`, {why, revision}).then(() => ({result: 'dismissed'}), (problem) => (problem.status === 409 ? {} : Promise.reject(problem)));
		}
	}
}

const DECIDE = {resolve: resolveAll, dismiss: dismissAll};

async function dryRun(verb, operations, filter, isRefresh) {
	const results = await Array.fromAsync(DECIDE[verb]({dry_run: true, why: 'dry run', happened: true}, operations, filter, isRefresh));

	return results.filter(({result}) => result === 'would_' + verb);
}

export async function recheckBulk(list) {
	const {local} = draftOf(list, 'bulk'), {verb, selection} = local;
	const unchanged = selection && !local.isBusy && await dryRun(verb, selection, null, true);

	if (unchanged && local.selection === selection && !local.isBusy)
		local.selection = unchanged;
}

/* `fields(form, selection)` gives the form's controls, and the members of its decision. */
function bulk(list, context, {verb, past, label, operations, filter, fields}) {
	const form = draftOf(list, 'bulk'), {local} = form, {selection} = local, title = verb[0].toUpperCase() + verb.slice(1);
	const subject = selection && {id: list, facts: {'Selected operations that have not changed': formatted(selection.length)}};
	const [controls, members] = selection ? fields(form, selection) : [];
	const tell = (text) => { context.memory[verb] = text; };

	async function open() {
		try {
			const found = await dryRun(verb, operations, filter);

			tell(found.length ? null : `Nothing is left to ${verb}.`);
			Object.assign(local, {verb, selection: found.length ? found : null});
			form.seen = null;
			focus(`#bulk-${verb} :is(select, textarea)`);
		} catch (problem) {
			tell(problem.message);
		}
	}

	function back() {
		local.selection = null;
		leaveForm(list, 'bulk');
		focus(`#bulk-${verb} button`);
	}

	async function send({why}) {
		let n = 0;

		try {
			for await (const {result} of DECIDE[verb]({...members, why}, selection))
				n += result === past;
		} finally {
			tell(`${past[0].toUpperCase() + past.slice(1)} ${count(n, 'operation')}.`);
		}
		if (n < selection.length)
			tell(`${context.memory[verb]} Skipped ${formatted(selection.length - n)} that had changed or could not be saved.`);
		return true;
	}
	return h('div', {id: 'bulk-' + verb}, h('div', {class: 'buttons pager'}, label && button(`${title} ${label}…`, open),
		context.memory[verb] && h('p', {class: 'done', role: 'status'}, context.memory[verb])),
	selection && (!selection.length ? obsoleteForm(subject, 'bulk') : h('section', {class: 'panel bulk'}, h('h2', null, `${count(selection.length, 'operation')} will be ${past}`),
		operationTable(selection.slice(0, PREVIEW).map(({operation}) => operation), 'Selection'),
		selection.length > PREVIEW ? h('p', {class: 'hint'}, `and ${formatted(selection.length - PREVIEW)} more`) : null,
		decisionForm(subject, 'bulk', context, {label: `${title} ${count(selection.length, 'operation')}`, style: 'danger', missing: 'Enter a reason.', send, back}, controls))));
}

function effectOfRetry(selection) {
	const groups = Object.entries(Object.groupBy(selection, ({operation}) => operation.next_action?.if_not_executed ?? 'none'));

	return [groups.map(([next, {length}]) => (groups.length === 1 ? RETRIES[next][0] : RETRIES[next][1](length)) + ' '),
		'Any that was executed is then duplicated. Do not make them another way.'];
}

function outcomeFields(form, selection) {
	const [, members, effect] = OUTCOMES[form.outcome] ?? [], warned = selection.filter((item) => item.reference_warning);

	return [[field('Outcome at the upstream', h('select', {...bound(form, 'outcome'), required: true},
		h('option', {value: ''}, 'Choose…'), OUTCOMES.map(([label], i) => h('option', {value: i}, label))), 'It must be true of every one.'),
	h('div', {role: 'status'}, members && h('p', {class: 'effect'}, effect ?? effectOfRetry(selection)), members?.happened && warned.length ?
		h('p', {class: 'notice'}, `For ${formatted(warned.length)} of these: ${warned[0].reference_warning} You can add it later on each operation’s page.`) : null),
	reasonField(form, 'Evidence')], members];
}

/* The ticked operations, or else the `total` that match `filter`. */
export function bulkResolution(list, filter, total, ticked, context) {
	return bulk(list, context, {verb: 'resolve', past: 'resolved', operations: ticked, filter: ticked.length ? null : filter, fields: outcomeFields,
		label: ticked.length ? `${ticked.length} selected` : total > 1 ? `all ${formatted(total)}` : total === 1 && '1 operation'});
}

/* The ticked operations, or else those that are shown. */
export function bulkDismissal(list, shown, ticked, context) {
	return bulk(list, context, {verb: 'dismiss', past: 'dismissed', operations: ticked.length ? ticked : shown,
		label: ticked.length ? `${ticked.length} selected` : shown.length > 1 ? `all ${shown.length} listed` : shown.length === 1 && '1 write',
		fields: (form) => [reasonField(form, 'Reason', 'The writes leave the list for operators. Nothing is sent.')]});
}
