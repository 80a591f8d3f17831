// A task for each execution of a LangGraph node. Run it again to resume. Usage: langgraph.mjs THREAD INVOICE...
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { Annotation, END, MemorySaver, START, StateGraph } from '@langchain/langgraph';
import { task } from 'counterfoil';
import { payInstalment } from './billing.mjs';

const [thread, ...invoices] = process.argv.slice(2);
if (!invoices.length) throw new Error('usage: langgraph.mjs THREAD INVOICE...');
const file = `${encodeURIComponent(thread)}.checkpoints`;

// In production, use LangGraph's SQLite or PostgreSQL checkpointer.
class FileSaver extends MemorySaver {
  /** @param {Parameters<MemorySaver['put']>} checkpoint */
  async put(...checkpoint) {
    const config = await super.put(...checkpoint);
    writeFileSync(`${file}.new`, serialize(this.storage));
    renameSync(`${file}.new`, file);
    return config;
  }
}

const checkpointer = new FileSaver();
const resumes = existsSync(file);
if (resumes) checkpointer.storage = deserialize(readFileSync(file));

const State = Annotation.Root({
  unpaid: /** @type {typeof Annotation<string[]>} */ (Annotation)(),
  payments: /** @type {typeof Annotation<object[]>} */ (Annotation)(),
});
const graph = new StateGraph(State)
  .addNode('pay', async ({ unpaid, payments }, { executionInfo }) => {
    if (!executionInfo) throw new Error('this version of LangGraph has no executionInfo');
    const payment = await task(`${executionInfo.threadId}/${executionInfo.taskId}`, () => payInstalment(unpaid[0]));
    return { unpaid: unpaid.slice(1), payments: [...payments, payment] };
  })
  .addEdge(START, 'pay')
  .addConditionalEdges('pay', ({ unpaid }) => (unpaid.length ? 'pay' : END))
  .compile({ checkpointer });

// The task ID is derived from the checkpoint, so 'sync' saves the checkpoint before the node starts.
const state = await graph.invoke(resumes ? null : { unpaid: invoices, payments: [] },
  { configurable: { thread_id: thread }, durability: 'sync', recursionLimit: invoices.length + 2 });
console.log(JSON.stringify(state.payments));
