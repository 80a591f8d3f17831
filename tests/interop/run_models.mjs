// Usage: run_models.mjs URL
// The client of test_run_models.py. The first segment of each base URL tells the server which fault to inject.
import Anthropic from '@anthropic-ai/sdk';
import OpenAI from 'openai';

const chat = { model: 'm', max_tokens: 9, messages: [{ role: 'user', content: 'hi' }] };
const input = { model: 'm', input: 'hi' };

function callsFor(fault) {
  const options = { baseURL: `${process.argv[2]}/${fault}`, apiKey: 'test' };
  const openai = new OpenAI(options);
  const anthropic = new Anthropic(options);
  const streaming = [
    (stream) => openai.chat.completions.create({ ...chat, stream }),
    (stream) => openai.responses.create({ ...input, stream }),
    (stream) => anthropic.beta.messages.create({ ...chat, stream }),
  ];
  if (fault === 'broken' || fault === 'stopped') return streaming;
  return [
    ...streaming,
    () => openai.embeddings.create({ ...input, encoding_format: 'float' }),
    () => openai.responses.inputTokens.count(input),
    () => anthropic.messages.countTokens(chat),
  ];
}

async function read(call, limit) {
  const ids = [];
  for await (const event of await call(true)) {
    if (ids.push(event.id) === limit) break;
  }
  return ids.join();
}

const once = async (call) => (await call(false)).id;
const scripts = {
  500: once,
  503: once,
  529: once,
  dropped: once,
  parallel: (call) => Promise.all([once(call), once(call)]),
  broken: (call) => read(call).catch(() => read(call)),
  stopped: async (call) => [await read(call, 1), await read(call)],
};
const results = Object.entries(scripts).flatMap(([fault, script]) => callsFor(fault).map(script));
console.log(JSON.stringify((await Promise.all(results)).flat()));
