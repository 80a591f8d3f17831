/* The overview's notices of trouble that lasts until an operator acts. */
import {h, said, moment} from './dom.js';
import {get} from './api.js';
import {capNotices} from './caps.js';
import {TO_RESOLVE, fetchPage} from './list.js';

const WRITES_COUNTED = 50; /* an exact count would read the whole list at each refresh */

/* During a cluster's upgrade, the request may reach a gateway that has no such endpoint. */
export async function refusedReloads() {
	const warnings = await get('/api/warnings', true).catch((problem) => (problem.status === 404 ? {} : Promise.reject(problem)));

	return warnings.refused_reloads ?? [];
}

const withCode = (text) => text.split('`').map((part, i) => (i % 2 ? h('code', null, said(part)) : part && said(part)));

function reloadNotice({at, file, reason}) {
	return h('div', {class: 'notice'}, h('b', null, 'The configuration was not reloaded'), ' at ', moment(at),
		'. The previous settings are still in use. Correct the cause and reload again before any restart.',
		reason ? h('ul', null, h('li', null, h('code', null, said(file)), ': ', withCode(reason))) : null);
}

function writesNotice({items: {length: n}, next}) {
	return n ? h('p', {class: 'notice'}, h('b', null, `${next ? 'At least ' : ''}${n} ${n === 1 ? 'write needs' : 'writes need'} an operator`),
		', and may never end otherwise. ', h('a', {href: '#/unknown'}, 'Show what to do')) : null;
}

export async function troubleNotices() {
	const [reloads, writes, caps] = await Promise.all([refusedReloads(), fetchPage('/api/operations', 'operations', TO_RESOLVE, WRITES_COUNTED, true), capNotices()]);

	return [...reloads.map(reloadNotice), writesNotice(writes), caps];
}
