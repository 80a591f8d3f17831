// Loaded into the pinned mcp-remote by the wrapper of a converted entry (src/mcp/process/bridge_hook.c). It does nothing
// in any other program, such as npx.
//
// With it, the entry connects as its host would have. A tool call always gets an answer, and is sent again only after
// the server has refused it. The gateway learns of such a refusal, and takes it from no one without the wrapper's key.
import { subscribe } from 'node:diagnostics_channel';
import { readdirSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const OPTIONS = ['--enable-proxy', '--headers-timeout', '0', '--body-timeout', '0', '--protocol', 'auto'];
const TRANSPORT_ERROR = -32001; // mcp-remote's code for every failure of its own
const SIGN_IN_MS = 20_000, BODY_MAX = 1024;
const CONNECTION_LOST = 'the connection dropped before the server answered. The call may have been executed, so check ' +
	'first before you repeat it.';
const KEY = process.env.COUNTERFOIL_BRIDGE_KEY;

const schemas = new Map(); // by tool name
const unanswered = new Set(); // IDs of calls
const refusals = new Map(); // by ID: the failed connection or 4xx response of a call's last attempt
const reported = new Set(); // IDs of calls that the gateway takes for unsent
const connectErrors = new WeakSet();
let redirects = 0; // of a POST that may have run
let lacksHandshake = false;

function failure(id, text) {
	return {jsonrpc: '2.0', id, error: {code: TRANSPORT_ERROR, message: `mcp-remote: ${text}`}};
}

// Only an HTTP client copies marked arguments into headers, so a host that now speaks stdio does not.
function copyArguments(schema, value, headers) {
	const name = schema?.['x-mcp-header'];

	if (typeof value === 'object') {
		for (const key in schema?.properties) copyArguments(schema.properties[key], value?.[key], headers);
	} else if (value !== undefined && typeof name === 'string' && /^[\w!#$%&'*+.^`|~-]+$/.test(name)) {
		const isPlain = /^[!-~]([\t -~]*[!-~])?$/.test(value) && !/^=\?base64\?.*\?=$/.test(value);

		headers.set(`Mcp-Param-${name}`, isPlain ? value : `=?base64?${Buffer.from(`${value}`).toString('base64')}?=`);
	}
}

// Without a challenge, a 403 may come from the tool itself. After a redirect, a failure is that of another request.
async function postCall(fetch, url, init, {id, params}) {
	const before = redirects;

	if (reported.has(id)) throw new Error('the call was given up');
	refusals.delete(id);
	copyArguments(schemas.get(params.name), params.arguments, init.headers);
	const response = await fetch(url, init).catch((error) => {
		if (connectErrors.has(error.cause) && redirects === before) refusals.set(id, {key: KEY, status: 0});
		throw error;
	});
	const {status, headers} = response;

	if (status >= 400 && status < 500 && (status !== 403 || headers.has('WWW-Authenticate')) && redirects === before)
		refusals.set(id, {key: KEY, status, hasSession: init.headers.has('Mcp-Session-Id'),
			retryAfter: headers.get('Retry-After'), body: (await response.clone().text()).slice(0, BODY_MAX)});
	return response;
}

function reportRefusals() {
	const write = process.stdout.write.bind(process.stdout);

	process.stdout.write = (line, ...rest) => {
		const message = refusals.size ? JSON.parse(line) : {}, refusal = message.error && refusals.get(message.id);

		if (!refusal) return write(line, ...rest);
		refusals.delete(message.id);
		reported.add(message.id);
		return write(`${JSON.stringify({...message, 'io.counterfoil/refusal': KEY && refusal})}\n`, ...rest);
	};
}

function watchTransport(transport) {
	const {send, onmessage, _fetch: fetch} = transport;

	transport._fetch = (url, init) => {
		const message = JSON.parse(init.body ?? '{}');

		return message.method === 'tools/call' ? postCall(fetch, url, init, message) : fetch(url, init);
	};
	// The gateway lists the tools before it sends a session's first call.
	transport.onmessage = (message, ...rest) => {
		if (!message.method) unanswered.delete(message.id);
		for (const tool of [message.result?.tools ?? []].flat()) schemas.set(tool?.name, tool?.inputSchema);
		return onmessage(message, ...rest);
	};
	transport.send = async (message, options) => {
		const {id, method} = message;
		const onRequestStreamEnd = () => unanswered.has(id) && transport.onmessage(failure(id, CONNECTION_LOST));

		// mcp-remote would translate every host to the newest revision, even if the server speaks the host's own.
		if (String(id).startsWith('mcp-remote-discover-') && !lacksHandshake) throw new Error('not needed');
		if (method === 'tools/call') unanswered.add(id);
		try {
			await send.call(transport, message, {...options, onRequestStreamEnd});
		} catch (error) {
			const refusal = refusals.get(id);
			const giveUp = () => refusals.get(id) === refusal && transport.onmessage(failure(id, error.message));

			unanswered.delete(id);
			if (refusal) setTimeout(giveUp, SIGN_IN_MS).unref();
			// This word alone makes mcp-remote wait for a sign-in and send the message again, whatever the status.
			throw Object.defineProperty(error, 'message', {value: error.message.replaceAll('Unauthorized', 'unauthorized')});
		}
	};
}

// mcp-remote tests a server with its Client. A JSON-RPC error for the old handshake shows that the server is there.
async function allowNewServers(directory) {
	for (const name of readdirSync(directory).filter((each) => each.startsWith('chunk-'))) {
		const client = (await import(new URL(name, directory))).Client?.prototype, connect = client?.connect;

		if (!connect) continue;
		client.connect = function (...rest) {
			this._versionNegotiation = undefined;
			return connect.apply(this, rest).catch((error) => {
				lacksHandshake = [400, 404].includes(error.status) ? /"jsonrpc"/.test(error.data.text) : error.code < 0;
				if (!lacksHandshake) throw error;
			});
		};
	}
}

// Streamable HTTP and the older event stream accept events. Only a session's end and that stream's messages do not.
function isForServer({method, body}, headers) {
	return headers.get('Accept')?.includes('text/event-stream') || method === 'DELETE' ||
		(typeof body === 'string' && body.includes('"jsonrpc":'));
}

// mcp-remote also adds the entry's headers to OAuth discovery, registration and token requests. It makes those with
// undici, so this must precede its imports.
function confineHeaders(program) {
	const undici = createRequire(program)('undici'), {fetch} = undici;
	const entry = process.argv.filter((_, index) => process.argv[index - 1] === '--header')
		.map((line) => line.replace(/\$\{(\w+)}/g, (_, name) => process.env[name] ?? '').split(/:(.*)/s));

	undici.fetch = (url, init = {}) => {
		const headers = new Headers(init.headers);

		if (isForServer(init, headers)) return fetch(url, init);
		for (const [name, value] of entry) {
			// The request may have its own value too, such as the client's credentials in Authorization.
			const own = `${headers.get(name) ?? ''}, `.replace(`${value.trim()}, `, '').slice(0, -2);

			if (own) headers.set(name, own);
			else headers.delete(name);
		}
		return fetch(url, {...init, headers: [...headers]});
	};
}

// A proxy would reach its own loopback interface. A run's proxy has its own exceptions.
function exemptLoopback() {
	const listed = process.env.no_proxy ?? process.env.NO_PROXY ?? '';
	const own = process.argv.filter(word => URL.canParse(word)).map(url => new URL(url).hostname)
		.filter(host => /^(127(\.\d+){3}|0\.0\.0\.0|.+\.localhost)$/.test(host));

	if (listed !== '*' && !process.env.COUNTERFOIL_RUN)
		process.env.no_proxy = [listed, 'localhost', '127.0.0.1', '[::1]', ...own].filter(Boolean).join();
}

async function patch(program) {
	delete process.env.COUNTERFOIL_BRIDGE_KEY;
	process.argv.push(...OPTIONS);
	for (const name of ['HTTP_PROXY', 'http_proxy', 'HTTPS_PROXY', 'https_proxy'])
		if (/^[^/]+\/?$/.test(process.env[name] ?? '')) process.env[name] = `http://${process.env[name]}`;
	exemptLoopback();
	subscribe('undici:client:connectError', ({error}) => connectErrors.add(error));
	subscribe('undici:request:headers', ({request, response}) => {
		if (request.method === 'POST' && [301, 302, 303].includes(response.statusCode)) redirects++;
	});
	reportRefusals();
	confineHeaders(program);
	// The package exports neither of its transports. It sets this property on the one that carries the host's messages.
	Object.defineProperty(Object.prototype, 'onStreamReconnect', {
		set(value) {
			Object.defineProperty(this, 'onStreamReconnect', {value, writable: true});
			watchTransport(this);
		},
	});
	await allowNewServers(new URL('.', pathToFileURL(program)));
}

const program = /(mcp-remote|proxy\.js)$/.test(process.argv[1] ?? '') ? realpathSync(process.argv[1]) : '';

if (program.endsWith('/mcp-remote/dist/proxy.js')) await patch(program);
