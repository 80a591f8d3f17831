/* What an operation sent and received. The gateway masks both, and returns them only to operators. */
import {h, replace, said, saidInParts, count} from './dom.js';
import {get} from './api.js';

function lines(text) {
	return text.split(/\r?\n/).map((line, i) => [i ? '\n' : null, said(line.replaceAll('\t', '    '))]);
}

export function block(label, content) {
	return h('pre', {class: 'code', tabindex: 0, role: 'group', 'aria-label': label}, content);
}

function maskHint(text) {
	return text.includes('••••') ? '•••• hides a possible credential.' : null;
}

function contents(preview, label, firstLine, remark) {
	const size = count(Number(preview.body_length), 'byte');
	const headers = preview.headers.map(({name, value}) => `${name}: ${value}`).join('\n');
	const hint = maskHint(`${firstLine} ${preview.body ?? ''}`), headersHint = hint ? null : maskHint(headers);
	const notes = [
		remark,
		preview.body_omitted ? `The body of ${size} is not shown: ${preview.body_omitted}.` : null,
		preview.truncated ? `Shortened; the body has ${size}.` : null,
		hint,
	].filter(Boolean);

	return [
		block(label, [h('b', null, saidInParts(firstLine)), preview.body ? ['\n\n', lines(preview.body)] : null]),
		notes.length ? h('p', {class: 'hint'}, notes.join(' ')) : null,
		preview.headers.length ? h('details', {class: 'fold'}, h('summary', null, 'Headers'),
			block(label + ' headers', lines(headers)), headersHint ? h('p', {class: 'hint'}, headersHint) : null) : null,
	];
}

export function requestContents(preview) {
	return contents(preview, 'Request', `${preview.method} ${preview.target}`, preview.source === 'retry' ? 'Taken from an identical retry.' : null);
}

export const responseContents = (preview) => contents(preview, 'Response', `Status ${preview.status}`);

export function requestPreview(operation, context, heading = 'h3') {
	const preview = operation.request_preview;

	if (!preview) {
		return operation.state === 'unknown' && context.may('operate') ?
			h('p', {class: 'hint'}, 'No preview of the request. After a crash, the next retry supplies one, unless previews are turned off.') : null;
	}
	return h('section', {class: 'contents'}, h(heading, null, 'What was sent'), requestContents(preview));
}

/*
 * Each read is audited, so it happens only on request, or at once under `openTitle`. `kept` is the caller's, and
 * keeps it shown across redraws.
 */
export function storedResponse(operation, context, kept, heading = 'h3', openTitle = null) {
	const version = `${openTitle} ${operation.state} ${operation.response?.digest ?? operation.upstream_status}`;

	if (!context.may('operate') || operation.erased || !(operation.response || operation.upstream_status))
		return null;
	if (kept.version === version)
		return kept.element;
	const alert = h('p', {class: 'alert', role: 'alert'});
	const body = h('div', null, h('div', {class: 'buttons'}, h('button', {type: 'button', onclick: load}, 'Show response')),
		h('p', {class: 'hint'}, 'The audit log records that you viewed it.'), alert);

	async function load() {
		try {
			const response = await get(`/api/operations/${encodeURIComponent(operation.id)}/response`);

			replace(body, responseContents(response));
			if (!openTitle)
				body.firstChild.focus();
		} catch (problem) {
			alert.textContent = problem.message;
		}
	}
	if (openTitle)
		load();
	kept.version = version;
	kept.element = h('section', {class: 'contents'}, h(heading, null, openTitle ?? (operation.response ? 'Stored response' : 'Last upstream response')), body);
	return kept.element;
}
