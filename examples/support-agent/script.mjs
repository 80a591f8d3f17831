// A script stands in for the model, so the example needs no API key and always makes the same calls.

/** @typedef {{name: string, input: Record<string, string | number>}} Call */
/** @typedef {AsyncGenerator<Call, void, string>} Script Yields each tool call, and gets the text of its result. */

const REPEATS_MAX = 3;

/**
 * Makes five writes. Like a model, it repeats a failed call unchanged and at once, unless it is told that it may go on.
 * @param {string} order
 * @returns {Script}
 */
export async function* handleOrder(order) {
  /** @type {Call[]} */
  const calls = [
    { name: 'refund', input: { order_id: order, amount: 4900, reason: 'Charged twice' } },
    { name: 'post_message', input: { channel: 'support', text: `Refunded ${order}` } },
    { name: 'send_email', input: { to: 'ann@example.com', subject: 'Your refund', body: `We refunded ${order}.` } },
    { name: 'deploy', input: { service: 'checkout', note: `Fix for ${order}` } },
    { name: 'create_issue', input: { project_id: 'shop', title: `${order} was charged twice` } },
  ];
  for (const call of calls) {
    let result = yield call;
    for (let repeats = 0; repeats < REPEATS_MAX && !endingOf(result); repeats++) result = yield call;
    console.log(`${call.name}: ${endingOf(result) ?? `gave up. ${result.trim()}`}`);
    if (!endingOf(result)) process.exitCode = 1;
  }
}

/**
 * @param {string} result
 * @returns {string | undefined} undefined if the call must be repeated
 */
function endingOf(result) {
  if (createdId(result)) return 'done';
  return result.includes('You can go on without calling again') ? 'left to the gateway' : undefined;
}

/**
 * Each API's success is a JSON object with an `id`.
 * @param {string} result
 * @returns {number | undefined}
 */
function createdId(result) {
  try {
    return JSON.parse(result).id;
  } catch {
    return undefined;
  }
}

/**
 * The text in a tool's output, which each SDK nests in its own way.
 * @param {unknown} output
 * @returns {string}
 */
export function textOf(output) {
  if (typeof output !== 'object' || !output) return String(output ?? '');
  if (Array.isArray(output)) return output.map(textOf).join('\n');
  const part = /** @type {Record<string, unknown>} */ (output);
  return textOf(part.text ?? part.output ?? part.content ?? part.value);
}
