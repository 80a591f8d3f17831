/* What the audit log adds to an operation: the other keys used for it, and evidence to download. */
import {h, redraw} from './render.js';
import {get, getOperation, orNull} from './api.js';
import {isClientKey} from './keys.js';
import {fetchPage} from './list.js';

const ENTRIES_MAX = 20000, KEY_ENTRIES = 1000, POLL_MS = 500, POLLS_MAX = 120;

/* The keys of requests that met this operation through its business key. */
export async function otherKeys(operation, isRefresh) {
	if (!operation.rules?.unique && !operation.summary?.business_key && !operation.purged)
		return [];
	const {items} = await fetchPage('/api/audit', 'entries', {operation: operation.id}, KEY_ENTRIES, isRefresh);

	return [...new Set(items.reverse().map((entry) => entry.request_token).filter(isClientKey))];
}

/* Whether the entries, newest first, reach the operation's state and its last request or decision. */
function isLogged(operation, entries) {
	const unlogged = [...operation.attempts].reverse().findIndex((attempt) => attempt.by !== 'reconciler');

	return entries.find((entry) => entry.to)?.to === operation.state &&
		entries.some((entry) => entry.attempt >= operation.attempt_count - Math.max(unlogged, 0));
}

async function entriesOf(id, onWait) {
	const operation = await orNull(getOperation(id, false));

	for (let poll = 0; poll < POLLS_MAX; poll++) {
		const {items, next} = await fetchPage('/api/audit', 'entries', {operation: id, evidence: true}, ENTRIES_MAX, false);

		if (next)
			throw new Error('There are too many entries. Use counterfoil op explain --proof.');
		if (!operation || isLogged(operation, items))
			return items;
		onWait();
		await new Promise((resolve) => { setTimeout(resolve, POLL_MS); });
	}
	throw new Error('The audit log does not have all entries of this operation. Try again after its next checkpoint, or use counterfoil op explain --proof.');
}

function save(name, text) {
	const link = Object.assign(document.createElement('a'), {href: URL.createObjectURL(new Blob([text], {type: 'application/json'})), download: name});

	link.click();
	URL.revokeObjectURL(link.href);
}

/* `ids` are the operations that the proof is to cover. */
export function proofButton(ids, context) {
	const proof = context.memory.proof ??= {};

	function wait() {
		proof.status = 'Waiting for the audit log’s next checkpoint…';
		redraw();
	}

	async function download() {
		const name = `${ids[0]}-proof.json`, entries = [];

		proof.isBusy = true;
		try {
			for (const id of ids)
				entries.push(...await entriesOf(id, wait));
			const {checkpoint} = await get('/api/audit/status');

			save(name, JSON.stringify({counterfoil_evidence: entries.sort((a, b) => a.seq - b.seq).map((entry) => entry.evidence)}, null, 1));
			proof.status = ['Check it offline with ', h('code', null, `counterfoil audit verify --proof ${name} --vkey ${checkpoint.vkey}`)];
		} catch (problem) {
			proof.status = problem.message;
		}
		proof.isBusy = false;
	}
	return h('div', {class: 'proof'}, h('div', {class: 'buttons'}, h('button', {type: 'button', disabled: proof.isBusy, onclick: download}, 'Download proof')),
		h('p', {class: 'hint', role: 'status'}, proof.status));
}
