/*
 * The caller's credentials: sent with every request, never written to the journal.
 *
 * A gateway can be configured to take the account from any header, so every header counts unless it is
 * known not to identify the caller. The C and Python clients use the same rules.
 */
import {credentialMark} from './payload.js';

/** Stored when the gateway reports an attempt under some other credential. It matches no mark. */
export const FOREIGN_MARK = '-';

// With the secrets below, this covers every parameter that the gateway derives an account from.
const MAY_BE_CREDENTIAL = /%|auth|credential|hmac|jwt|key|passw|secret|session|sig|token/;
// Narrower, because a redacted value such as that of issue_key would no longer tell steps apart.
const SECRET = new RegExp('(accesskey|apikey|appkey|auth|authentication|authkey|authorization|credential|credentials|hmac|' +
	'jwt|passphrase|passwd|password|privatekey|secret|secretkey|session|sig|signature|subscriptionkey|token)(value|v)?$');
const PASSWORD_WORD = /(passw(or)?d|pwd|passphrase|passcode|bearer|\bwsse)(id)?\b|\b(pat|pass)$/;
// Matched against the words, which letter case also separates here.
const endings = (list) => list.split(' ').map((ending) => [...ending].join(' ?')).join('|');
const SECRET_ENDING = new RegExp(`(\\b(${endings('otp totp otpcode pin pincode pw ssn')})|` +
	endings('cvc cvv cardnumber securitycode accesscode authcode authorizationcode codeverifier assertion accesstoken ' +
		'authtoken refreshtoken apikey secret') + ')( ?value| ?v)?$');
const WORD_START = /(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})/g;
const NOT_SECRET = /clienttoken|continuation|idempot|(page|next|sync)token/;
const PAGING_WORDS = ['page', 'next', 'sync'];
const NEUTRAL_PREFIXES = ['accept', 'baggage', 'content-', 'date', 'prefer', 'sandbox-fault', 'traceparent',
	'tracestate', 'user-agent', 'x-b3-', 'x-correlation-id', 'x-request-id'];

/** The URL with "REDACTED" for the value of each secret. Release 0.4.0 did not keep hardware pins. */
export function redactedUrl(url, keepsPins = true) {
	const isHidden = (pair) => isSecret(pair) && !(keepsPins && isHardwarePin(pair));
	const query = queryOf(url);
	return url.slice(0, url.length - query.length) +
		query.split('&').map((pair) => isHidden(pair) ? `${pair.split('=')[0]}=REDACTED` : pair).join('&');
}

/**
 * The parameters that may be credentials, joined by "&". A secret that an older client left in `storedUrl` is
 * omitted, as it was from that client's mark.
 */
export function queryCredentials(url, storedUrl = '') {
	const stored = queryOf(storedUrl).split('&');
	return queryOf(url).split('&')
		.filter((pair) => MAY_BE_CREDENTIAL.test(nameOf(pair)) || (isSecret(pair) && !stored.includes(pair))).join('&');
}

/**
 * A digest of everything that may select the account. It has 16 digits for the headers, 16 for the query, a colon,
 * and the short mark of releases up to 0.6.0.
 */
export function requestMark(key, headers, url, storedUrl = '') {
	const marks = headers.map(([name, value]) => [name.toLowerCase(), String(value)])
		.filter(([name]) => !NEUTRAL_PREFIXES.some((prefix) => name.startsWith(prefix)))
		.map(([name, value]) => headerMark(key, name, value));
	const query = queryCredentials(url, storedUrl);
	const ofQuery = query ? credentialMark(key, query, 8) : '0'.repeat(16);
	const short = (marks.length ? sumOf(marks, 4) : '') + (query ? `?${ofQuery.slice(0, 4)}` : '');
	return short ? `${sumOf(marks, 16)}${ofQuery}:${short}` : null;
}

/** Is `stored` the mark `now`, or its short form? */
export function marksMatch(stored, now) {
	return stored === now || stored === now?.split(':')[1];
}

/** Did the request marked `before` have credentials in its URL that differ from those of `now`? */
export function urlChanged(before, now) {
	if (!before?.includes('?'))
		return false;
	return !now?.includes('?') || !now.startsWith(before.includes(':') ? before.slice(16, 32) : queryOf(before), 16);
}

/** Does `url` have another value for a secret that an older client left out of its mark? */
export function differsFromStored(url, storedUrl) {
	const pairs = queryOf(url).split('&');
	return queryOf(storedUrl).split('&').some((pair) => isSecret(pair) && pair !== `${pair.split('=')[0]}=REDACTED` &&
		!pairs.includes(pair) && !MAY_BE_CREDENTIAL.test(nameOf(pair)));
}

function queryOf(text) {
	return text.includes('?') ? text.slice(text.indexOf('?') + 1) : '';
}

/* The parameter's name in lower case and without separators; empty if it has no value. */
function nameOf(pair) {
	const [name] = pair.split('=');
	return name.length + 1 < pair.length ? name.toLowerCase().replace(/[-_$]/g, '') : '';
}

/* pin=17 and led_pin=GPIO17 select what is written. A personal identification number has at least 4 digits. */
function isHardwarePin(pair) {
	const [name] = pair.split('='), value = pair.slice(name.length + 1);
	return /pin(value)?$/i.test(name.replace(/[^a-z]/gi, '')) && (value.length < 4 || /^gpio/i.test(value));
}

function isSecret(pair) {
	const [name] = pair.split('='), hasValue = name.length + 1 < pair.length;
	const decoded = name.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
	const words = decoded.toLowerCase().match(/[a-z]+/g) ?? [];
	if (!hasValue || name.toLowerCase() === 'key' || PASSWORD_WORD.test(words.join(' ')))
		return hasValue;
	const spaced = (decoded.replace(WORD_START, ' ').toLowerCase().match(/[a-z]+/g) ?? []).join(' ');
	if (PASSWORD_WORD.test(spaced) || SECRET_ENDING.test(spaced))
		return true;
	const isData = words.some((word) => PAGING_WORDS.includes(word)) || NOT_SECRET.test(nameOf(pair));
	return !isData && SECRET.test(words.join(''));
}

function headerMark(key, name, value) {
	const salt = name === 'authorization' ? key : key + name;
	return credentialMark(salt, value.replace(/^[ \t]+|[ \t]+$/g, ''), 8);
}

/** Adds the first `digits` of each mark, and keeps as many. */
function sumOf(marks, digits) {
	const sum = marks.reduce((total, mark) => total + BigInt(`0x${mark.slice(0, digits)}`), 0n);
	return sum.toString(16).padStart(digits, '0').slice(-digits);
}
