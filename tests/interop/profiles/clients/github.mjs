import { Octokit } from '@octokit/rest';
import { cached, keyHeader } from './common.mjs';

const silent = () => {};
export const connect = cached((baseUrl, auth) =>
  new Octokit({ baseUrl, auth, log: { debug: silent, info: silent, warn: silent, error: silent } }));

const shop = { owner: 'alice', repo: 'shop' };
const onIssue = { ...shop, issue_number: 1 };
const onPull = { ...shop, pull_number: 2 };

const creating = (method, parameters) => async (github, { text, key }) => {
  const { data } = await method(github)({ ...parameters, body: text, headers: keyHeader(key) });
  return { id: data.id, text: data.body };
};

// Pages are counted, because a Link header would lead past the gateway.
const listing = (method, parameters) => async (github) => {
  const texts = [];
  for (let page = 1; texts.length === (page - 1) * 100; page++) {
    texts.push(...(await method(github)({ ...parameters, page, per_page: 100 })).data.map((each) => each.body));
  }
  return texts;
};

export const issue = creating((github) => github.issues.create, { ...shop, title: 'Pump leaks' });
export const comment = creating((github) => github.issues.createComment, onIssue);
export const pull = creating((github) => github.pulls.create, { ...shop, title: 'Fix', head: 'fix', base: 'main' });
export const review = creating((github) => github.pulls.createReview, { ...onPull, event: 'COMMENT' });
export const reviewComment = creating((github) => github.pulls.createReviewComment,
  { ...onPull, commit_id: 'c0ffee', path: 'seal.txt', line: 1 });
export const release = creating((github) => github.repos.createRelease, { ...shop, tag_name: 'v1.0.0' });

export const issueList = listing((github) => github.issues.listForRepo, shop);
export const commentList = listing((github) => github.issues.listComments, onIssue);
export const pullList = listing((github) => github.pulls.list, shop);
export const reviewList = listing((github) => github.pulls.listReviews, onPull);
export const reviewCommentList = listing((github) => github.pulls.listReviewComments, onPull);
export const releaseList = listing((github) => github.repos.listReleases, shop);

export async function edit(github, { text }) {
  return { id: (await github.issues.update({ ...onIssue, title: text })).data.title };
}

// These mutations take their input as a variable and select few fields, as those of gh do.
async function mutate(github, name, selection, input, key) {
  const type = `${name[0].toUpperCase()}${name.slice(1)}Input`;
  const query = `mutation($input: ${type}!) { ${name}(input: $input) { ${selection} } }`;
  return (await github.graphql(query, { input, headers: keyHeader(key) }))[name];
}

export async function graphqlIssue(github, { text, key }) {
  const input = { repositoryId: 'R_1', title: 'Pump leaks', body: text };
  const made = (await mutate(github, 'createIssue', 'issue { id body }', input, key)).issue;
  return { id: made.id, text: made.body };
}

export async function graphqlComment(github, { text }) {
  const made = await mutate(github, 'addComment', 'commentEdge { node { url } }', { subjectId: 'I_1', body: text });
  return { id: made.commentEdge.node.url.split('/').pop() };
}

export async function graphqlPull(github, { text }) {
  const input = { repositoryId: 'R_1', title: 'Fix', body: text, headRefName: 'fix', baseRefName: 'main' };
  return (await mutate(github, 'createPullRequest', 'pullRequest { id }', input)).pullRequest;
}

export async function graphqlReview(github, { text }) {
  const input = { pullRequestId: 'PR_1', event: 'COMMENT', body: text };
  await mutate(github, 'addPullRequestReview', 'clientMutationId', input);
  return {};
}

export async function graphqlDiscussion(github, { text }) {
  const input = { repositoryId: 'R_1', categoryId: 'DIC_1', title: 'Pump leaks', body: text };
  const made = (await mutate(github, 'createDiscussion', 'discussion { id body }', input)).discussion;
  return { id: made.id, text: made.body };
}

export async function graphqlDiscussionComment(github, { text }) {
  const input = { discussionId: 'D_1', body: text };
  const made = (await mutate(github, 'addDiscussionComment', 'comment { id body }', input)).comment;
  return { id: made.id, text: made.body };
}

export async function graphqlMerge(github) {
  await mutate(github, 'mergePullRequest', 'clientMutationId', { pullRequestId: 'PR_1' });
  return {};
}

export async function graphqlEdit(github, { text }) {
  return { id: (await mutate(github, 'updateIssue', 'issue { title }', { id: 'I_1', title: text })).issue.title };
}

export async function graphqlCommentList(github) {
  const query = `query($after: String) { node(id: "I_1") { ... on Issue {
    comments(first: 100, after: $after) { nodes { body } pageInfo { hasNextPage endCursor } } } } }`;
  const texts = [];
  for (let page = { hasNextPage: true }; page.hasNextPage;) {
    const { comments } = (await github.graphql(query, { after: page.endCursor })).node;
    texts.push(...comments.nodes.map((each) => each.body));
    page = comments.pageInfo;
  }
  return texts;
}
