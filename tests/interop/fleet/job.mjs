// job.mjs stripe|TOOL TITLE...: makes one write for each title. Node.js 20 ignores proxy variables, so without
// `counterfoil run`, which USES_RUN announces, each client is given the proxy.
const [name, ...titles] = process.argv.slice(2);
const proxy = process.env.USES_RUN ? undefined : process.env.HTTPS_PROXY;

async function fetchThroughProxy() {
  const undici = await import('undici');
  const dispatcher = new undici.ProxyAgent(proxy);
  return (url, init) => undici.fetch(url, { ...init, dispatcher });
}

const fetch = proxy && await fetchThroughProxy();
if (name === 'stripe') {
  const { default: Stripe } = await import('stripe');
  const httpClient = fetch && Stripe.createFetchHttpClient(fetch);
  const stripe = new Stripe('sk_test_placeholder', { host: 'api.example.test', telemetry: false, httpClient });
  for (const description of titles) {
    const metadata = { invoice_id: description };
    console.log((await stripe.paymentIntents.create({ amount: 4900, currency: 'eur', description, metadata })).id);
  }
} else {
  const { Client, StreamableHTTPClientTransport } = await import('@modelcontextprotocol/client');
  const client = new Client({ name: 'fleet', version: '1' });
  await client.connect(new StreamableHTTPClientTransport(new URL('https://api.example.test:8443/mcp'), { fetch }));
  await client.listTools();
  for (const title of titles) {
    const result = await client.callTool({ name, arguments: { title } });
    if (result.isError) throw new Error(JSON.stringify(result));
    console.log(result.content[0].text);
  }
  await client.close();
}
