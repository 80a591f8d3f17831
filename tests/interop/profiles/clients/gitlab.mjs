import {
  CommitDiscussions, IssueDiscussions, IssueNotes, Issues, MergeRequestDiscussions, MergeRequestDraftNotes,
  MergeRequestNotes, MergeRequests,
} from '@gitbeaker/rest';
import { cached } from './common.mjs';

export const connect = cached((host, token) => ({
  issues: new Issues({ host, token }),
  requests: new MergeRequests({ host, token }),
  issueNotes: new IssueNotes({ host, token }),
  requestNotes: new MergeRequestNotes({ host, token }),
  issueThreads: new IssueDiscussions({ host, token }),
  requestThreads: new MergeRequestDiscussions({ host, token }),
  commitThreads: new CommitDiscussions({ host, token }),
  drafts: new MergeRequestDraftNotes({ host, token }),
}));

const shop = 'alice/shop';
const textOf = (item) => item.description ?? item.body ?? item.note ?? item.notes[0].body;
const created = (item) => ({ id: item.id, text: textOf(item) });
const texts = async (call) => (await call).map(textOf);

export const issue = ({ issues }, { text }) => issues.create(shop, 'Pump leaks', { description: text }).then(created);
export const issueNote = ({ issueNotes }, { text }) => issueNotes.create(shop, 1, text).then(created);
export const mergeRequestNote = ({ requestNotes }, { text }) => requestNotes.create(shop, 1, text).then(created);

const starting = (threads) => (api, { text }) => api[threads].create(shop, 1, text).then(created);
const replying = (threads) => (api, { text }) => api[threads].addNote(shop, 1, 'c0ffee', text).then(created);
export const issueThread = starting('issueThreads');
export const mergeRequestThread = starting('requestThreads');
export const commitThread = starting('commitThreads');
export const issueReply = replying('issueThreads');
export const mergeRequestReply = replying('requestThreads');
export const commitReply = replying('commitThreads');
export const draft = starting('drafts');

export const mergeRequest = ({ requests }, { text }) =>
  requests.create(shop, 'fix', 'main', 'Fix the pump', { description: text }).then(created);

export const issueList = ({ issues }) => texts(issues.all({ projectId: shop, perPage: 100 }));
export const issueNoteList = ({ issueNotes }) => texts(issueNotes.all(shop, 1, { perPage: 100 }));
export const mergeRequestList = ({ requests }) => texts(requests.all({ projectId: shop, perPage: 100 }));

export async function edit({ issues }, { text }) {
  return { id: (await issues.edit(shop, 1, { title: text })).title };
}

export async function issueWithoutText({ issues }) {
  return { id: (await issues.create(shop, 'Pump leaks')).id };
}

export async function quickAction({ issueNotes }) {
  await issueNotes.create(shop, 1, '/close');
  return {};
}
