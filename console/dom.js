/*
 * Small parts of pages.
 *
 * Texts that agents or services wrote go through said(), which makes visible what cannot be seen or
 * changes how its neighbours are read.
 */
import {h} from './render.js';

const UNSEEN = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Co}\p{Cn}\p{Default_Ignorable_Code_Point}]|(?! )\p{Zs})/u;

function code(character) {
	return 'U+' + character.codePointAt(0).toString(16).toUpperCase().padStart(4, '0');
}

/* A text of somebody else's, isolated from what stands around it. */
export function said(text, className, show = (part) => part) {
	return h('bdi', {class: className}, String(text ?? '').split(UNSEEN)
		.map((part, i) => (i % 2 ? h('span', {class: 'unseen', title: 'invisible character'}, code(part)) : show(part))));
}

/* The same for a text that may have several lines, such as a reason. */
export const saidInLines = (text) => String(text ?? '').split(/\r?\n/).map((line, i) => [i ? h('br') : null, said(line.replaceAll('\t', '    '))]);

/* The same for a message of the gateway's, whose names are in backticks. */
export const withCode = (text) => text.split('`').map((part, i) => (i % 2 ? h('code', null, said(part)) : part && said(part)));

const PART = /[^/=&,@ ]+[/=&,@ ]*|[/=&,@ ]+[^/=&,@ ]*[/=&,@ ]*/gu, WORD = /[^-_.:+]{1,32}[-_.:+]{0,4}|[-_.:+]{1,32}/gu, PART_MAX = 24;

/* The same for a key or path, whose line may break after a separator, but not inside a word of usual length. */
export function saidInParts(text) {
	const parts = (string) => (string.match(PART) ?? []).flatMap((part) => (part.length > PART_MAX ? part.match(WORD) : part));

	return said(text, null, (string) => parts(string).map((part, i) => [i ? h('wbr') : null, part]));
}

/* SHA-256 of nothing: the account of all who show no credential. */
const NOBODY = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';

/* Somebody: where the gate knows a credential's digest and no name, its beginning. */
export function who(text) {
	const string = String(text ?? '');

	if (string === NOBODY)
		return h('span', {title: string}, 'anonymous');
	return /^[0-9a-f]{64}$/.test(string) ? h('code', {title: string}, string.slice(0, 12) + '…') : said(string);
}

/* -- numbers that JSON has and JavaScript has not ---------------------------------- */

export class Exact {
	constructor(text) {
		this.text = text;
	}
	toString() {
		return this.text;
	}
}

const TOKEN = /\s*(?:([{}[\],:])|("(?:[^"\\]|\\.)*")|(-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)|(true|false|null))/y;

/*
 * JSON in which no number is rounded: one that a double would change is an Exact. Whoever approves
 * 9007199254740993 must not be shown …992.
 */
export function parse(text) {
	TOKEN.lastIndex = 0;
	const next = () => {
		const found = TOKEN.exec(text);
		if (!found)
			throw new SyntaxError('not JSON');
		return found;
	};
	const value = (token) => {
		const [, sign, string, number, word] = token;
		if (string !== undefined)
			return JSON.parse(string);
		if (number !== undefined)
			return String(Number(number)) === number ? Number(number) : new Exact(number);
		if (word !== undefined)
			return word === 'null' ? null : word === 'true';
		if (sign === '[')
			return list(']', (token, into) => into.push(value(token)), []);
		if (sign === '{')
			return list('}', member, Object.create(null));
		throw new SyntaxError('not JSON');
	};
	const member = (token, into) => {
		if (token[2] === undefined || next()[1] !== ':')
			throw new SyntaxError('not JSON');
		into[JSON.parse(token[2])] = value(next());
	};
	const list = (end, take, into) => {
		let token = next();
		if (token[1] === end)
			return into;
		for (;;) {
			take(token, into);
			const sign = next()[1];
			if (sign === end)
				return into;
			if (sign !== ',')
				throw new SyntaxError('not JSON');
			token = next();
		}
	};
	return value(next());
}

/* A value as lines of JSON, each text of somebody else's made visible. */
export function json(value, indent = 0) {
	const pad = '  '.repeat(indent + 1), end = '  '.repeat(indent);
	const lines = (open, close, rows) => rows.length
		? [open, '\n', rows.map((row, i) => [pad, row, i < rows.length - 1 ? ',\n' : '\n']), end, close]
		: [open, close];

	if (Array.isArray(value))
		return lines('[', ']', value.map((item) => json(item, indent + 1)));
	if (value instanceof Exact || typeof value === 'number')
		return h('span', {class: 'j-number'}, String(value));
	if (typeof value === 'string')
		return said(JSON.stringify(value), 'j-text');
	if (value === null || typeof value === 'boolean')
		return h('span', {class: 'j-word'}, String(value));
	return lines('{', '}', Object.entries(value ?? {}).map(([name, item]) =>
		[said(JSON.stringify(name), 'j-name'), ': ', json(item, indent + 1)]));
}

export function codeBlock(value, label) {
	return h('pre', {class: 'code', tabindex: 0, role: 'region', 'aria-label': label}, json(value));
}

/* -- times, counts ------------------------------------------------------------------ */

const MINUTE = 60, HOUR = 3600, DAY = 86400;
const NEVER_S = 900 * 365 * DAY; /* the API reports "forever" as a date a thousand years ahead */

export function span(seconds) {
	const n = Math.max(0, Math.round(seconds));

	if (n < MINUTE)
		return `${n} s`;
	if (n < HOUR)
		return `${Math.floor(n / MINUTE)} min ${String(n % MINUTE).padStart(2, '0')} s`;
	if (n < DAY)
		return `${Math.floor(n / HOUR)} h ${String(Math.floor(n % HOUR / MINUTE)).padStart(2, '0')} min`;
	return `${Math.floor(n / DAY)} d ${Math.floor(n % DAY / HOUR)} h`;
}

export function ago(time) {
	const seconds = (Date.now() - Date.parse(time)) / 1000;

	if (seconds < -1)
		return 'in ' + rough(-seconds);
	return seconds < 10 ? 'just now' : rough(seconds) + ' ago';
}

function rough(seconds) {
	if (seconds < MINUTE)
		return `${Math.round(seconds)} s`;
	if (seconds < HOUR)
		return `${Math.round(seconds / MINUTE)} min`;
	if (seconds < DAY)
		return `${Math.round(seconds / HOUR)} h`;
	return `${Math.round(seconds / DAY)} d`;
}

export function when(time) {
	if (!time)
		return h('span', {class: 'quiet'}, '–');
	if (Date.parse(time) - Date.now() > NEVER_S * 1000)
		return 'never';
	return h('time', {datetime: time, title: moment(time)}, ago(time));
}

const ZONE = new Intl.DateTimeFormat('en-US', {timeZoneName: 'short'});

export const zone = (time = Date.now()) => ZONE.formatToParts(new Date(time)).find(({type}) => type === 'timeZoneName').value;

export function clock(time) {
	const date = new Date(time);
	const two = (n) => String(n).padStart(2, '0');

	return `${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
}

export function moment(time) {
	const date = new Date(time);
	const two = (n) => String(n).padStart(2, '0');

	return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} ${clock(time)} ${zone(time)}`;
}

export function count(n, one, many) {
	return n === 1 ? `1 ${one}` : `${n.toLocaleString('en-US')} ${many ?? one + 's'}`;
}

/* -- small parts -------------------------------------------------------------------- */

const STATES = {
	awaiting_approval: ['Awaiting approval', 'ask'],
	queued: ['Queued', 'calm'],
	running: ['Running', 'calm'],
	unknown: ['Unknown', 'warn'],
	completed: ['Completed', 'good'],
	failed: ['Failed', 'bad'],
	cancelled: ['Cancelled', 'still'],
};

export function stateName(state) {
	return STATES[state]?.[0] ?? String(state);
}

export function state(name) {
	return h('span', {class: 'badge ' + (STATES[name]?.[1] ?? 'still')}, stateName(name));
}

export function badge(text, tone) {
	return h('span', {class: 'badge ' + tone}, text);
}

export function operationLink(id, className = 'id') {
	return h('a', {class: className, href: '#/operations/' + encodeURIComponent(id), title: id}, id);
}

/* A job's attempt has no page of its own. */
export function runLink(id) {
	if (id && !id.startsWith('run_'))
		return h('a', {class: 'id', href: '#/operations?run=' + encodeURIComponent(id)}, said(id));
	return id ? h('a', {class: 'id', href: '#/runs/' + encodeURIComponent(id)}, said(id)) : null;
}

/* Rows of [label, value]; those without a value are left out. */
export function facts(rows) {
	return h('dl', {class: 'facts'}, rows
		.filter(([, value]) => value !== null && value !== undefined && value !== '')
		.map(([label, value]) => h('div', null, h('dt', null, label), h('dd', null, value))));
}

export function fingerprint(text) {
	return h('code', {class: 'fingerprint', 'aria-label': 'fingerprint ' + text},
		(String(text ?? '').match(/.{1,8}/g) ?? []).map((part) => h('span', null, part)));
}

export function emptyPlace(title, text) {
	return h('div', {class: 'empty'}, h('p', {class: 'empty-title'}, title), h('p', null, text));
}

export const button = (label, onclick, style) => h('button', {type: 'button', class: style, onclick}, label);

/* The hint is inside the label, so that a screen reader reads it with the control. */
export function field(label, control, hint) {
	return h('label', {class: 'field'}, h('span', {class: 'label'}, label), control, hint && h('span', {class: 'hint'}, hint));
}
