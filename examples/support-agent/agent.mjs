// A support agent that makes five writes for one order. Exits with 1 if it gives up on any of them.
import { handleOrder } from './script.mjs';

const [sdk, order, ...extra] = process.argv.slice(2);
if (!['vercel', 'openai'].includes(sdk) || !order || extra.length) {
  console.error('usage: node agent.mjs vercel|openai ORDER');
  process.exit(2);
}
const { runAgent } = await (sdk === 'vercel' ? import('./vercel.mjs') : import('./openai.mjs'));
await runAgent(`Order ${order} was charged twice. Put it right.`, handleOrder(order));
