/* What an operation sent and received. The gateway masks both, and returns them only to operators. */
import {h, focus, redraw} from './render.js';
import {button, saidInLines, saidInParts, count} from './dom.js';
import {get} from './api.js';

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
		block(label, [h('b', null, saidInParts(firstLine)), preview.body ? ['\n\n', saidInLines(preview.body)] : null]),
		notes.length ? h('p', {class: 'hint'}, notes.join(' ')) : null,
		preview.headers.length ? h('details', {class: 'fold'}, h('summary', null, 'Headers'),
			block(label + ' headers', saidInLines(headers)), headersHint ? h('p', {class: 'hint'}, headersHint) : null) : null,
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

/* Each read is audited, so it happens only on request, or once under `openTitle`. */
export function storedResponse(operation, context, heading = 'h3', openTitle = null) {
	if (!context.may('operate') || operation.erased || !(operation.response || operation.upstream_status))
		return null;
	const read = context.memory[`response ${operation.id} ${operation.state} ${operation.epoch} ${operation.response?.digest ?? operation.upstream_status}`] ??= {};
	const load = () => get(`/api/operations/${operation.id}/response`).then((response) => { read.response = response; }, (problem) => { read.error = problem.message; });

	if (openTitle)
		read.loading ??= load().then(redraw);
	return h('section', {class: 'contents', 'data-response': operation.id}, h(heading, null, openTitle ?? (operation.response ? 'Stored response' : 'Last upstream response')),
		read.response ? responseContents(read.response) : [
			h('div', {class: 'buttons'}, button('Show response', () => load().then(() => focus(`[data-response="${operation.id}"] pre`)))),
			h('p', {class: 'hint'}, 'The audit log records that you viewed it.'), h('p', {class: 'alert', role: 'alert'}, read.error)]);
}
