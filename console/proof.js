/* What the audit log adds to an operation: the other keys used for it, and evidence to download. */
import {h, replace} from './dom.js';
import {get} from './api.js';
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
	const operation = await get('/api/operations/' + id).catch((problem) => {
		if (problem.status !== 404)
			throw problem;
	});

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
	const link = h('a', {href: URL.createObjectURL(new Blob([text], {type: 'application/json'})), download: name});

	link.click();
	URL.revokeObjectURL(link.href);
}

/* `ids` returns the operations that the proof is to cover. */
export function proofButton(ids) {
	const status = h('p', {class: 'hint', role: 'status'});
	const button = h('button', {type: 'button', onclick: download}, 'Download proof');

	async function download() {
		const wanted = ids(), name = `${wanted[0]}-proof.json`, entries = [];

		button.disabled = true;
		try {
			for (const id of wanted)
				entries.push(...await entriesOf(id, () => replace(status, 'Waiting for the audit log’s next checkpoint…')));
			const {checkpoint} = await get('/api/audit/status');

			save(name, JSON.stringify({counterfoil_evidence: entries.sort((a, b) => a.seq - b.seq).map((entry) => entry.evidence)}, null, 1));
			replace(status, 'Check it offline with ', h('code', null, `counterfoil audit verify --proof ${name} --vkey ${checkpoint.vkey}`));
		} catch (problem) {
			replace(status, problem.message);
		}
		button.disabled = false;
	}
	return h('div', {class: 'proof'}, h('div', {class: 'buttons'}, button), status);
}
