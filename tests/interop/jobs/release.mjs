// Drafts a release with Octokit, uploads its assets and publishes it. Usage: release.mjs URL
import { Octokit } from '@octokit/rest';

const { repos } = new Octokit({ baseUrl: process.argv[2], auth: `ghs_${process.env.API_TOKEN}` }).rest;
const repository = { owner: 'alice', repo: 'shop' };

const { data: release } = await repos.createRelease({ ...repository, tag_name: 'v1.0.0', body: 'Notes', draft: true });
const assets = {};
for (const name of ['linux.tar.gz', 'macos.zip', 'windows.zip']) {
  const upload = { url: release.upload_url, name, data: Buffer.alloc(200_000, name) };
  assets[name] = (await repos.uploadReleaseAsset({ ...upload, headers: { 'content-type': 'application/octet-stream' } })).data.id;
}
await repos.updateRelease({ ...repository, release_id: release.id, draft: false });
console.log(JSON.stringify(assets));
