/* The overview's notices of trouble that lasts until an operator acts. */
import {h, said, moment} from './dom.js';
import {get} from './api.js';
import {capNotices} from './caps.js';
import {TO_RESOLVE, countOf, formatted} from './list.js';

/* During a cluster's upgrade, the request may reach a gateway that has no such endpoint. */
export async function refusedReloads() {
	const warnings = await get('/api/warnings', true).catch((problem) => (problem.status === 404 ? {} : Promise.reject(problem)));

	return warnings.refused_reloads ?? [];
}

function reloadNotice({at, file, reason}) {
	return h('div', {class: 'notice'}, h('b', null, 'The configuration was not reloaded'), ' at ', moment(at),
		'. The previous settings are still in use. Correct the cause and reload again before any restart.',
		reason ? h('ul', null, h('li', null, h('code', null, said(file)), ': ', said(reason))) : null);
}

function writesNotice(n) {
	return n ? h('p', {class: 'notice'}, h('b', null, `${formatted(n)} ${n === 1 ? 'write needs' : 'writes need'} an operator`),
		', and may never end otherwise. ', h('a', {href: '#/unknown'}, 'Show what to do')) : null;
}

export async function troubleNotices() {
	const [reloads, writes, caps] = await Promise.all([refusedReloads(), countOf(undefined, TO_RESOLVE), capNotices()]);

	return [...reloads.map(reloadNotice), writesNotice(writes), caps];
}
