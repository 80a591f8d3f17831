import { giteaApi } from 'gitea-js';
import { cached } from './common.mjs';

export const connect = cached((url, token) => giteaApi(url, { token }).repos);

const shop = ['alice', 'shop'];
const desk = ['alice', 'desk'];

// The SDK throws the response.
async function data(call) {
  try {
    return (await call).data;
  } catch (response) {
    throw Object.assign(new Error(response.message ?? JSON.stringify(response.error)), { status: response.status });
  }
}

async function created(call) {
  const { id, body } = await data(call);
  return { id, text: body };
}

export const issue = (repos, { text, name }) => created(repos.issueCreateIssue(...desk, { title: name, body: text }));
export const comment = (repos, { text, number }) => created(repos.issueCreateComment(...shop, number, { body: text }));

export const review = (repos, { text }) =>
  created(repos.repoCreatePullReview(...shop, 1, { event: 'COMMENT', body: text }));

export const pull = (repos, { text, name }) =>
  created(repos.repoCreatePullRequest(...shop, { title: name, body: text, head: name, base: 'main' }));

// Gitea takes review comments only as part of a review.
export const reviewComment = (repos, { text }) => created(repos.repoCreatePullReview(...shop, 1, {
  event: 'COMMENT', body: text, comments: [{ path: 'seal.txt', new_position: 1, body: 'This line.' }],
}));

export const release = (repos, { text, name }) =>
  created(repos.repoCreateRelease(...shop, { tag_name: name, target_commitish: 'main', name, body: text }));

export async function edit(repos, { text, number }) {
  return { id: (await data(repos.issueEditIssue(...shop, number, { title: text }))).title };
}

export async function commentList(repos, { number }) {
  return (await data(repos.issueGetComments(...shop, number))).map((each) => each.body);
}
