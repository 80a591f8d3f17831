/*
 * The console: who is signed in, which page is shown, and keeping it fresh.
 *
 * A page is an object {title, power, show(root, context)}; show() returns {refresh(), stop()}. The
 * bell of /api/events asks the page that is shown to fetch anew; nothing is taken from the bell itself.
 */
import {h, replace, updateTimes} from './dom.js';
import * as api from './api.js';
import {countOf, countToResolve, formatted} from './list.js';
import {approvals} from './approvals.js';
import {caps} from './caps.js';
import {refusedReloads} from './notices.js';
import {operation} from './operations.js';
import {operations} from './search.js';
import {unknown} from './unknown.js';
import {runPage, runs} from './runs.js';
import {overview, locks, audit} from './system.js';

const REFRESH_MS = 300, REFRESH_MAX_MS = 2000, POLL_MS = 20000, TIMES_MS = 1000;

const pages = {overview, approvals, operations, unknown, runs, caps, locks, audit};
const navigation = ['overview', 'unknown', 'approvals', 'operations', 'runs', 'caps', 'locks', 'audit'];

let session = null, shown = null, bell = null, refreshTimer = 0, refreshBy = 0, poll = 0;

const $ = (id) => document.getElementById(id);

/* -- signing in --------------------------------------------------------------------- */

function showSignIn(message) {
	const key = h('input', {type: 'password', name: 'key', autocomplete: 'current-password', required: true,
		spellcheck: 'false', autocapitalize: 'off'});
	const alert = h('p', {class: 'alert', role: 'alert', id: 'sign-in-alert'});
	const form = h('form', {class: 'sign-in-form', onsubmit: submit},
		h('label', {for: 'sign-in-key'}, 'Or enter an API key'), key,
		h('p', {class: 'hint'}, 'It starts with cfk_. The contents of the admin-token file also work.'),
		alert, h('button', {class: 'primary', type: 'submit'}, 'Sign in'));

	key.id = 'sign-in-key';
	async function submit(event) {
		event.preventDefault();
		try {
			begin(await api.signIn({key: key.value.trim()}));
		} catch (problem) {
			alert.textContent = problem.status === 401 ? 'This key was rejected. It may be mistyped, expired or revoked.' : problem.message;
			key.select();
		}
	}
	stop();
	session = null;
	document.body.dataset.signed = 'out';
	document.title = 'Sign in – Counterfoil';
	replace($('page'), h('section', {class: 'sign-in', 'aria-labelledby': 'sign-in-title'},
		h('h1', {id: 'sign-in-title'}, 'Sign in'),
		h('p', {class: 'lead'}, 'Run ', h('code', null, 'counterfoil console'), ' on the gateway’s machine, and open the link that it prints.'),
		form));
	alert.textContent = message ?? '';
	key.focus();
}

async function signOut() {
	try {
		await api.signOut();
		showSignIn();
	} catch (problem) {
		if (problem.status !== 401)
			warn(`You are still signed in. ${problem.message}`);
	}
}

/* Stays until the user opens another page. */
function warn(text) {
	$('warning')?.remove();
	$('page').prepend(h('p', {class: 'alert', role: 'alert', id: 'warning'}, text));
}

function may(power) {
	return session.powers.includes(power);
}

async function begin(given, warning) {
	const hasPage = () => route().name !== '';

	session = given;
	const first = hasPage() ? null : await firstPage();
	if (session !== given)
		return;
	if (!hasPage())
		history.replaceState(null, '', '#/' + first);
	document.body.dataset.signed = 'in';
	replace($('who'), h('span', {class: 'who-name'}, session.agent || session.credential),
		h('span', {class: 'who-role'}, session.all_accounts ? session.role : `${session.role} of ${session.account}`),
		h('button', {type: 'button', class: 'plain', onclick: signOut}, 'Sign out'));
	listen();
	go();
	if (warning)
		warn(warning);
}

/* What this user can act on. The overview also reports paused writes, a refused reload, and a gateway that does not respond. */
async function firstPage() {
	try {
		if ((await api.get('/api/restore', true)).held || (await api.get('/api/pauses', true)).paused.length || (await refusedReloads()).length)
			return 'overview';
		if (may('operate') && await countToResolve())
			return 'unknown';
		return may('decide') && await countOf('awaiting_approval') ? 'approvals' : 'overview';
	} catch {
		return 'overview';
	}
}

/* -- pages -------------------------------------------------------------------------- */

function route() {
	const [path, search = ''] = location.hash.replace(/^#\/?/, '').split('?');
	const [name, ...rest] = path.split('/').map((part) => {
		try {
			return decodeURIComponent(part);
		} catch {
			return '';
		}
	});

	return {name, id: rest[0] ?? '', search: new URLSearchParams(search)};
}

function drawNavigation(current) {
	replace($('navigation'), navigation
		.filter((name) => !pages[name].power || may(pages[name].power))
		.map((name) => h('a', {href: '#/' + name, 'aria-current': name === current ? 'page' : null, id: 'nav-' + name},
			pages[name].title, h('span', {class: 'nav-count', id: 'count-' + name, hidden: true}))));
	$('nav-' + current)?.scrollIntoView({inline: 'center', block: 'nearest'});
}

function go() {
	const where = route();
	let page = pages[where.name];

	if (!session)
		return;
	if (where.name === 'operations' && where.id)
		page = operation;
	if (where.name === 'runs' && where.id)
		page = runPage;
	if (!page || (page.power && !may(page.power))) {
		history.replaceState(null, '', '#/overview');
		go();
		return;
	}
	shown?.stop?.();
	drawNavigation(where.name);
	document.title = `${page.title} – Counterfoil`;
	const root = h('div', {class: 'page'});
	replace($('page'), root);
	shown = page.show(root, {...where, session, may, announce, refreshCounts});
	window.scrollTo(0, 0);
	refreshCounts();
}

async function refreshCounts() {
	try {
		const [waiting, doubtful] = await Promise.all([countOf('awaiting_approval'), countToResolve()]);
		setCount('approvals', waiting, 'pending');
		setCount('unknown', doubtful, 'for an operator');
	} catch {
		/* the page itself says what is wrong */
	}
}

function setCount(name, n, word) {
	const element = $('count-' + name);

	if (!element)
		return;
	element.hidden = !n;
	replace(element, formatted(n), h('span', {class: 'sr'}, ' ' + word));
	if (name === 'approvals')
		document.title = document.title.replace(/^(\(\d+\) )?/, n ? `(${n}) ` : '');
}

function announce(text) {
	$('announcer').textContent = '';
	setTimeout(() => { $('announcer').textContent = text; }, 50);
}

/* -- keeping fresh ------------------------------------------------------------------ */

/* Waits for a pause in the events, but not for long: a busy gateway has none. */
function refreshSoon() {
	refreshBy ||= performance.now() + REFRESH_MAX_MS;
	clearTimeout(refreshTimer);
	refreshTimer = setTimeout(() => {
		refreshBy = 0;
		shown?.refresh?.();
		refreshCounts();
	}, Math.min(REFRESH_MS, refreshBy - performance.now()));
}

function setLive(isLive) {
	$('live').dataset.live = isLive ? 'yes' : 'no';
	$('live-text').textContent = isLive ? 'live' : 'reconnecting';
}

function listen() {
	bell?.close();
	clearInterval(poll);
	bell = new EventSource('/api/events');
	bell.onopen = () => {
		setLive(true);
		refreshSoon();
	};
	bell.onmessage = refreshSoon;
	bell.onerror = () => {
		setLive(false);
		refreshSoon();
	};
	poll = setInterval(refreshSoon, POLL_MS);
}

function stop() {
	bell?.close();
	clearInterval(poll);
	clearTimeout(refreshTimer);
	shown?.stop?.();
	bell = shown = null;
}

/* -- the beginning ------------------------------------------------------------------ */

/* Removes a sign-in link's token from the address, and returns it. */
function takeLink() {
	const {name, id} = route();

	if (name !== 'link')
		return '';
	history.replaceState(null, '', '#/');
	return id;
}

/* A link that fails leaves the browser's session as it is. */
async function enter(link) {
	let warning;

	if (link) {
		try {
			await begin(await api.signIn({link}));
			return;
		} catch (problem) {
			warning = problem.message;
		}
	}
	try {
		const resumed = await api.resume();

		await (resumed ? begin(resumed, warning) : showSignIn(warning));
	} catch (problem) {
		showSignIn(problem.message);
	}
}

/* One at a time, or the late failure of an old link would undo a new one's sign-in. */
let entering = enter(takeLink());

api.onSessionChange((other) => (other ? begin(other, 'Another tab has signed in as a different user, so your last action was not carried out.') :
	showSignIn('Your session has ended. Sign in again.')));
setInterval(updateTimes, TIMES_MS);
$('skip').addEventListener('click', (event) => {
	event.preventDefault();
	$('page').focus();
});
window.addEventListener('hashchange', () => {
	const link = takeLink();

	if (session && !link)
		go();
	else
		entering = entering.then(() => enter(link));
});
