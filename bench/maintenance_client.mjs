// Pays at a fixed rate with fetch() until its input ends, and never retries.
// Arguments: URL, writes a second, and the most writes in flight.
// Prints [invoice, status or error, seconds] for each write.
const [url, rate, inFlightMax] = process.argv.slice(2);

async function pay(invoice) {
  const began = performance.now();
  let result;
  try {
    const response = await fetch(url, {
      method: 'POST',
      headers: {'content-type': 'application/json'},
      body: JSON.stringify({invoice}),
      signal: AbortSignal.timeout(60_000),
    });
    await response.text();
    result = response.status;
  } catch (error) {
    result = error.cause?.code ?? error.name;
  }
  console.log(JSON.stringify([invoice, String(result), (performance.now() - began) / 1000]));
}

const start = performance.now();
let sent = 0;
let end = Infinity;

async function work() {
  for (;;) {
    const number = sent++;
    const due = start + number / rate * 1000;
    await new Promise((resolve) => setTimeout(resolve, Math.max(0, due - performance.now())));
    if (due > end) return;
    await pay(`node-${number}`);
  }
}

process.stdin.on('end', () => { end = performance.now(); }).resume();
await Promise.all(Array.from({length: Number(inFlightMax)}, work));
