/* The overview's notices of trouble that lasts until an operator acts. */
import {h} from './render.js';
import {count, said, moment, withCode} from './dom.js';
import {get} from './api.js';

export async function fetchTrouble() {
	const [restore, {paused}, warnings] = await Promise.all(['restore', 'pauses', 'warnings'].map((name) => get('/api/' + name, true)));

	return {isRestored: restore.held, paused, reloads: warnings.refused_reloads ?? []};
}

function reloadNotice({at, file, reason}) {
	return h('div', {class: 'notice'}, h('b', null, 'The configuration was not reloaded'), ' at ', moment(at),
		'. The previous settings are still in use. Correct the cause and reload again before any restart.',
		reason ? h('ul', null, h('li', null, h('code', null, said(file)), ': ', withCode(reason))) : null);
}

function pauseNotice(pause) {
	return h('p', {class: 'notice'}, 'Writes to ', h('code', null, pause.upstream), ' have been paused since ', moment(pause.since),
		`, because it stopped giving definite answers. Its health check is ${pause.health}. Affected writes are not sent, and are safe to retry. The pause ends by itself.`);
}

export function troubleNotices({isRestored, paused, reloads}, {unknown, stalled}) {
	return [isRestored ? h('p', {class: 'notice'}, 'New writes are paused after a restore, because writes made since the backup would execute again. ',
		'An operator must reconcile them, then run ', h('code', null, 'counterfoil restore --acknowledge'), '.') : null,
	paused.map(pauseNotice), reloads.map(reloadNotice),
	unknown + stalled ? h('p', {class: 'notice'}, h('b', null, count(unknown + stalled, 'write needs', 'writes need'), ' an operator'),
		', and may never end otherwise. ', h('a', {href: '#/unknown'}, 'Show what to do')) : null];
}
