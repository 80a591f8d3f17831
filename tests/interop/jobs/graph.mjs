// A LangGraph graph of three nodes that each open two tickets. It resumes from its checkpoint, so it skips the finished
// nodes and runs the interrupted one from its start. Usage: graph.mjs URL
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { Annotation, MemorySaver, START, StateGraph } from '@langchain/langgraph';

const FILE = 'checkpoints';

class FileSaver extends MemorySaver {
  async put(...checkpoint) {
    const config = await super.put(...checkpoint);
    writeFileSync(`${FILE}.new`, serialize(this.storage));
    renameSync(`${FILE}.new`, FILE);
    return config;
  }
}

async function open(title) {
  const headers = { authorization: 'Bearer support-agent', 'content-type': 'application/json' };
  const response = await fetch(`${process.argv[2]}/tickets`, { method: 'POST', headers, body: JSON.stringify({ title }) });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()).id;
}

const node = (name) => [name, async () => ({ tickets: [await open(`${name} 1`), await open(`${name} 2`)] })];
const checkpointer = new FileSaver();
const resumes = existsSync(FILE);
if (resumes) checkpointer.storage = deserialize(readFileSync(FILE));

const graph = new StateGraph(Annotation.Root({ tickets: Annotation({ reducer: (a, b) => [...a, ...b], default: () => [] }) }))
  .addSequence(['triage', 'repair', 'notify'].map(node)).addEdge(START, 'triage').compile({ checkpointer });
const state = await graph.invoke(resumes ? null : { tickets: [] }, { configurable: { thread_id: 'case-1' }, durability: 'sync' });
console.log(JSON.stringify(state.tickets));
