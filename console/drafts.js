/*
 * What the user has typed, ticked or opened, kept apart from the gateway's state: by user, operation and form.
 *
 * Drafts are also saved in the tab's session storage, to survive a reload. A draft's `response` and `local` are not,
 * because an upstream's response may contain a secret.
 */
import {orNull} from './api.js';

const SAVED_MAX = 500, ENDED_MAX = 25;
const users = new Map();
let user, drafts = {}, saved;

export function useDraftsOf(credential) {
	user = 'drafts ' + credential;
	if (!users.has(user))
		users.set(user, JSON.parse(sessionStorage.getItem(user)) ?? {});
	drafts = users.get(user);
}

export function saveDrafts() {
	const isUsed = ([, draft]) => Object.entries(draft).some(([name, value]) => name !== 'local' && value != null);
	const text = JSON.stringify(Object.fromEntries(Object.entries(drafts).filter(isUsed).slice(-SAVED_MAX)),
		(name, value) => (['response', 'local'].includes(name) ? undefined : value));

	if (text !== saved)
		sessionStorage.setItem(user, saved = text);
}

/* That of an operation's card, or of one of its forms. */
export function draftOf(...names) {
	const draft = drafts[names.join(' ')] ??= {};

	draft.local ??= {};
	return draft;
}

export function dropDraft(...names) {
	delete drafts[names.join(' ')];
}

export const typedIn = (form) => [form.why, form.response, form.reference].filter((text) => text?.trim());

/* A card that is ticked or opened stays in `list`, whichever page of it the operation has moved to. */
export function keep(list, id, changes) {
	Object.assign(draftOf(id), changes, {list});
}

export function keptIn(list) {
	return Object.keys(drafts).filter((id) => drafts[id].list === list && (drafts[id].ticked || drafts[id].expanded || drafts[id].form));
}

/*
 * Fetches each ID once, and leaves out those that no longer exist. A card that has ended stays until the user leaves
 * the page, or for longer if its form has text.
 */
export async function fetchCards(ids, context, fetchOne, isPending) {
	const cards = await Promise.all([...new Set(ids)].map(async (id) => {
		const found = await orNull(fetchOne(id)), {form} = draftOf(id);

		if (found && (isPending(found) || (form && typedIn(draftOf(id, form)).length)))
			return found;
		keep(null, id, {ticked: null});
		if (!found || !(context.data || context.ended.has(id)))
			return null;
		context.ended.add(id);
		return found;
	}));

	context.ended = new Set([...context.ended].slice(-ENDED_MAX));
	return cards.filter(Boolean);
}
