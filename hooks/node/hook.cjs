// The start-up hook of `counterfoil run` for Node.js. src/proxy/process/hooks.h describes what it reads.
//
// HTTP connections to the named hosts go to the run's listener, and trust the run's CA. The program sees its user's
// NODE_OPTIONS, PYTHONPATH and proxy variables, so its other connections keep their route. Its children get the run's.
// After the run, connections to its hosts are refused.
//
// Every Node.js process loads this file. So it prints nothing, loads no module that the program does not need, requires
// no other file, and uses only syntax that Node.js 10 can parse.
'use strict';

const fs = require('fs');

const LOOPBACK = '127.0.0.1';
const SAVED = 'COUNTERFOIL_SAVED_';
const REQUIRE = `--require ${__filename}`;
const ALLOW = `--allow-fs-read=${__filename}`;
const PYTHON_HOOK = __dirname.slice(0, __dirname.lastIndexOf('/'));
const PERMISSION = /(^|\s)--(experimental-)?permission(\s|$)/;
const PROXY_VARIABLES = [['HTTPS_PROXY', 'https_proxy'], ['HTTP_PROXY', 'http_proxy']];
const NO_PROXY_VARIABLES = ['NO_PROXY', 'no_proxy'];
const NO_PROXY_LOOPBACK = ['localhost', LOOPBACK, '::1', '0.0.0.0', '127.0.0.0/8']; // as in src/proxy/egress.h
const BROWSER_SCRIPT = 'data:application/x-ns-proxy-autoconfig,/*counterfoil*/';
const SWITCHES = { NODE_USE_ENV_PROXY: 'true', PERL_LWP_ENV_PROXY: 'counterfoil', MOJO_PROXY: 'counterfoil' };
const JAVA_OPTIONS = /-Dcounterfoil\.run .*? -Dhttps\.proxyHost=\S+/; // as in src/proxy/process/java.h
const HOOKS = '/counterfoil-hooks-';
const INSTALLED = Symbol.for('counterfoil.hook');
const DISPATCHER = Symbol.for('undici.globalDispatcher.1');
const ROUTE = Symbol('route'); // in connection options: what tls.connect() has decided
const CONTACTS_MAX = 256;
const ADDRESSES_MAX = 8;
const REQUEST_START_BYTES = 1024;
const ADDON_HEAD_BYTES = 64 * 1024; // the names of the functions that a library imports are near its start
const OWN_ROOTS = 1; // bits of the byte before the ClientHello
const OWN_CERTIFICATE = 2;
const WATCH_MS = 1000;

// Deno and Bun use the proxy variables, and Deno may not be allowed to read the environment.
const description = process.versions.deno || process.versions.bun ? '' : process.env.COUNTERFOIL_HOOK;
const runs = (description || '').split(';').filter(Boolean).map(parseRun);
const tunnels = new WeakMap(); // the route of each redirected socket
const watched = new WeakSet(); // sockets of takeWrite()
const contacts = new Set();
const usesDefaultRoots = new WeakSet(); // secure contexts
const usersProxies = new Set(); // the host and port of each proxy that the program sees instead of the listener
let inherited; // the environment before anything was hidden
let connectDirectly; // Node.js's own Socket.prototype.connect
let systemLookup; // and its dns.lookup
let hasOwnDefaultRoots = false;
let undiciTarget; // the host and port that undici last set out to connect to
let undiciHost; // that host alone
let isUndiciConnecting = false;
let undiciChannel; // old releases drop a channel that nothing refers to
let seesListener = false; // the program may have copied a listener's URL

// A run inside another may bring a second version of this file.
if (runs.length && !process[INSTALLED]) {
  Object.defineProperty(process, INSTALLED, { value: true });
  quietly(install);
}

function install() {
  const isWorker = process.abort.disabled;
  const parents = isWorker && quietly(() => require('worker_threads').getEnvironmentData(__filename));

  inherited = parents || Object.create(null);
  // Spreading process.env would look up each variable three times.
  if (!parents) for (const name of Object.getOwnPropertyNames(process.env)) inherited[name] = process.env[name];
  if (process.execArgv[0] === `--require=${__filename}`) process.execArgv.shift();
  removeHooks(process.env);
  if (isListening(runs[0])) hideVariables(parents ? {} : process.env);
  else restoreVariables(process.env);
  if (globalThis[DISPATCHER]) quietly(renewEnvironmentAgents);
  if ((process.moduleLoadList || []).includes('NativeModule child_process')) quietly(patchSpawnBinding);
  whenLoaded({
    net: patchNet, tls: patchTls, child_process: patchChildProcess, worker_threads: patchWorker,
    dns: (dns) => { systemLookup = dns.lookup; },
  });
  patchProcess();
}

function quietly(action) {
  try {
    return action();
  } catch {
    return undefined;
  }
}

// Loading these modules would cost every process up to 50 ms. Node.js appends to moduleLoadList as soon as a built-in
// module has loaded, however it was asked for, and an array's new element is looked up in its prototype first.
function whenLoaded(patches) {
  const list = process.moduleLoadList;
  const pending = new Map(Object.keys(patches).map((name) => [`NativeModule ${name}`, name]));
  const patch = (entry) => {
    const name = pending.get(entry);
    if (pending.delete(entry)) quietly(() => patches[name](require(name)));
  };

  if (!Array.isArray(list) || !list.includes('NativeModule fs')) {
    [...pending.keys()].forEach(patch);
    return;
  }
  const loaded = [...pending.keys()].filter((entry) => list.includes(entry));
  Object.setPrototypeOf(list, new Proxy(Array.prototype, {
    set(target, key, entry, receiver) {
      Reflect.set(target, key, entry, receiver);
      if (pending.has(entry)) patch(entry);
      return true;
    },
  }));
  loaded.forEach(patch);
}

// Runs

function parseRun(text) {
  const [port, secret, pid, pipe, hosts = '', ca = ''] = text.split(' ');
  return {
    port: Number(port),
    secret,
    pid: Number(pid),
    pipe,
    ...parseLists(hosts, ca),
    updates: text.includes(' updates=1') && `${pipe}.updates`,
    url: `http://counterfoil:${secret}@${LOOPBACK}:${port}`,
  };
}

function parseLists(hosts, ca) {
  return {
    hosts: new Set(hosts.split(',')),
    suffixes: hosts.split(',').filter((each) => each.startsWith('*.')).map((each) => each.slice(1)),
    authorities: ca.split(','),
    trustedBy: new WeakSet(), // secure contexts
  };
}

function readUpdates(run) {
  const text = run.updates && quietly(() => fs.existsSync(run.updates) && fs.readFileSync(run.updates, 'latin1'));
  if (text && text !== run.lastUpdate) quietly(() => Object.assign(run, parseLists(...text.split(' ')), { lastUpdate: text }));
}

function pemOf(certificates) {
  const wrap = (base64) => base64.replace(/.{1,64}/g, '$&\n');
  return certificates.map((each) => `-----BEGIN CERTIFICATE-----\n${wrap(each)}-----END CERTIFICATE-----\n`).join('');
}

// NODE_EXTRA_CA_CERTS without the public roots, which it often repeats and which are slow to parse.
function readExtraRoots() {
  const split = (pem) => pem.replace(/\s/g, '').split('-----BEGINCERTIFICATE-----').slice(1).map((each) => each.split('-')[0]);
  const known = new Set(split((require('tls').rootCertificates || []).join('')));
  return pemOf(split(fs.readFileSync(inherited.NODE_EXTRA_CA_CERTS, 'latin1')).filter((each) => !known.has(each)));
}

function authorizationOf(run) {
  return `Proxy-Authorization: Basic ${Buffer.from(`counterfoil:${run.secret}`).toString('base64')}\r\n`;
}

function openPipe(run) {
  return fs.openSync(run.pipe, fs.constants.O_WRONLY | fs.constants.O_NONBLOCK);
}

// Without a descriptor to spare, or under `node --permission`, only the process can be checked.
function isLive(run) {
  try {
    fs.closeSync(openPipe(run));
    return true;
  } catch (error) {
    return error.code !== 'ENXIO' && error.code !== 'ENOENT' && quietly(() => process.kill(run.pid, 0)) === true;
  }
}

// After its command, a run still tunnels other hosts for leftover processes, and then deletes its directory. A run that
// was killed leaves its pipe too.
function isListening(run) {
  const exists = (path) => quietly(() => fs.existsSync(path));
  return isLive(run) || (exists(run.pipe.replace(/[^/]*$/, 'counterfoil-run-$&')) && !exists(run.pipe));
}

function canonicalName(host) {
  const name = String(host || 'localhost').toLowerCase().replace(/^\[|\]$|\.$/g, '');
  if (!name.includes(':')) return name;
  return quietly(() => new (require('net').SocketAddress)({ address: name, family: 'ipv6' }).address) || name;
}

function authority(name, port) {
  return name.includes(':') ? `[${name}]:${port}` : `${name}:${port}`;
}

function listenerAt(host, port) {
  return host === LOOPBACK ? runs.find((run) => run.port === Number(port)) : undefined;
}

// A host without a port also has databases, SSH and the like, so there the client must be known to speak HTTP.
function runNaming(name, port, isHttp, among = runs) {
  const exact = `${name}:${port}`;
  const names = (run) => run.hosts.has(exact) || (isHttp && run.hosts.has(`${name}:0`)) || run.suffixes.some((each) => exact.endsWith(each));
  among.forEach(readUpdates);
  return among.find(names);
}

// Without `naming`, the line is a contact, for the innermost live run.
function report(line, naming) {
  if (contacts.has(line) || (!naming && contacts.size >= CONTACTS_MAX)) return;
  contacts.add(line);
  (naming ? [naming] : runs).some((run) => quietly(() => {
    const fd = openPipe(run);
    quietly(() => fs.writeSync(fd, `${run.secret} ${line}\n`));
    fs.closeSync(fd);
    return true;
  }));
}

// Connections

// Returns the run that names this connection's host and its target, or null. With `bypass`, it still stays direct.
function findRoute(options, servername) {
  const name = canonicalName(options.host);
  const port = Number(options.port);
  if (options.path || !(port > 0 && port < 65536) || isProxy(options)) return null;

  const target = authority(name, port);
  const offered = String(ArrayBuffer.isView(options.ALPNProtocols) ? Buffer.from(options.ALPNProtocols)
    : options.ALPNProtocols || '');
  const isClient = isUndiciConnecting || /http\/1\.1|\bh2\b/.test(offered)
    || Boolean(options._agentKey || options._defaultAgent || options.method || options.headers);
  const isHttp = isClient || port === 80 || port === 443 || target === undiciTarget;
  const named = servername && !runNaming(name, port, isHttp) ? canonicalName(servername) : name;
  const isHttp2 = runNaming(named, port, true) && needsHttp2(offered);
  const run = runNaming(named, port, isHttp || (isHttp2 && !offered));
  const route = { run, name: named, port, target: authority(named, port), isClient };

  isUndiciConnecting = false;
  if (!run && isHttp) report(authority(require('net').isIP(name) ? named : name, port));
  if (!run) return null;
  if (isHttp2) return { ...route, bypass: 'http2' };
  if (named === name) return route;
  const canRedirect = require('net').isIP(name) && [name, named].includes(hostHeader(options));
  return canRedirect ? { ...route, addresses: [name] } : { ...route, bypass: 'address' };
}

// The gateway refuses a request for a third name.
function hostHeader(options) {
  const header = Object.entries(options.headers || {}).find(([name]) => name.toLowerCase() === 'host');
  return canonicalName(header ? String(header[1]).replace(/:\d+$/, '') : options.host);
}

function reportBypass({ run, target }, reason) {
  if (run) report(`${target} ${reason}`, run);
}

// Once the socket has connected, `take` gets its next write: a function that sends it, and its pieces.
function takeWrite(socket, take) {
  watched.add(socket);
  Object.defineProperty(socket, '_writeGeneric', {
    configurable: true,
    writable: true,
    value(isList, data, encoding, done) {
      const send = (...args) => Object.getPrototypeOf(socket)._writeGeneric.call(socket, ...args, done);
      const write = (other) => (other ? send(false, other, 'buffer') : send(isList, data, encoding));

      if (socket.connecting) return write(); // Node.js calls again
      delete socket._writeGeneric;
      return take(socket, write, isList ? data : [{ chunk: data, encoding }]);
    },
  });
}

// A client keeps an address of its own only if every run that names the host allows it.
function writeIfAllowed(socket, write, route, among = runs) {
  const run = runNaming(route.name, route.port, true, among);
  if (!run) {
    reportBypass(route, 'address');
    return write();
  }
  if (!isLive(run)) return socket.destroy(endedRefusal(route.name, route.port));
  return ask(socket, { ...route, run }, 'direct', () => true, (status) => {
    if (status !== '200' || socket.destroyed) socket.destroy(refusal(route.name, route.port));
    else writeIfAllowed(socket, write, route, among.filter((each) => each !== run));
  });
}

// The gateway speaks only HTTP/1.1. Without TLS, there is no list of protocols to tell by.
function needsHttp2(offered) {
  return offered ? !offered.includes('http/1.1') : /\binternal\/http2\//.test(new Error().stack);
}

// Returns the options of connect(options) or connect(port, host, options), or undefined for a path.
function connectOptions(args) {
  const [first, second] = args;
  if (first !== null && typeof first === 'object') return first;
  if (!(Number(first) > 0)) return undefined;
  return typeof second === 'string' ? { port: first, host: second } : { port: first };
}

// To reach an address, such as a proxy's, undici gives the Host header's name and a lookup that returns the address.
function withUndicisAddress(options) {
  const isRenamed = isUndiciConnecting && options && options.lookup && require('net').isIP(undiciHost)
    && authority(undiciHost, Number(options.port)) === undiciTarget;
  return isRenamed ? { ...options, host: undiciHost, lookup: undefined } : options;
}

function callbackOf(args) {
  const last = args[args.length - 1];
  return typeof last === 'function' ? [last] : [];
}

function refusal(address, port) {
  return Object.assign(new Error(`connect ECONNREFUSED ${address}:${port}`),
    { errno: -111, code: 'ECONNREFUSED', syscall: 'connect', address, port: Number(port) });
}

function endedRefusal(name, port) {
  const error = refusal(name, port);
  error.message += ' (counterfoil run: the run has ended; start the program under a new one)';
  return error;
}

function patchNet(net) {
  connectDirectly = net.Socket.prototype.connect;
  net.Socket.prototype.connect = function (...given) {
    const args = Array.isArray(given[0]) ? given[0] : given; // net.connect() passes an array
    const options = withUndicisAddress(connectOptions(args));
    const listener = options && listenerAt(options.host, options.port);
    const found = options && (ROUTE in options ? options[ROUTE] : quietly(() => findRoute(options)));
    const route = found && !found.bypass && found;
    const fail = (error) => {
      const lookup = (name, hints, done) => process.nextTick(done, error);
      return connectDirectly.call(this, { ...options, host: 'localhost', lookup }, ...callbackOf(args));
    };

    tunnels.delete(this);
    if (watched.delete(this)) delete this._writeGeneric;
    if (found && !isLive(found.run)) return fail(endedRefusal(found.name, found.port));
    if (options && !route) quietly(() => watchDirect(this, options, found));
    if (listener && seesListener && !isListening(listener)) { // another user may have its port by now
      restoreVariables(process.env);
      return fail(refusal(LOOPBACK, listener.port));
    }
    if (!route) return connectDirectly.apply(this, given);
    tunnels.set(this, route);
    this.removeListener('connect', startTunnel);
    this.prependOnceListener('connect', startTunnel);
    connectDirectly.call(this, redirect(this, route, options), ...callbackOf(args));
    this._host = options.host; // the name that tls.connect({ socket }) verifies
    return this;
  };

  undiciChannel = require('diagnostics_channel').channel('undici:client:beforeConnect');
  undiciChannel.subscribe(({ connectParams: { hostname, port, protocol } }) => quietly(() => {
    isUndiciConnecting = true;
    process.nextTick(() => { isUndiciConnecting = false; });
    undiciHost = canonicalName(hostname);
    undiciTarget = authority(undiciHost, Number(port) || (protocol === 'http:' ? 80 : 443));
  }));
}

function watchDirect(socket, options, route) {
  if (!route) takeWrite(socket, !socket.encrypted && isProxy(options) ? writeToProxy : writeElsewhere);
  else if (route.bypass === 'address') takeWrite(socket, (_, write) => writeIfAllowed(socket, write, route));
  else socket.once(socket.encrypted ? 'secure' : 'connect', () => reportBypass(route, route.bypass));
}

function ownLookup(options) {
  const lookup = options.lookup || (systemLookup && require('dns').lookup);
  return typeof lookup === 'function' && lookup !== systemLookup && !require('net').isIP(options.host) && lookup;
}

// Returns the options that lead to the listener. Whatever must come first runs in place of the name's lookup, during
// which the socket is still connecting and can fail.
function redirect(socket, route, options) {
  const { isIP } = require('net');
  const host = options.host || 'localhost';
  const own = ownLookup(options);
  const redirected = { ...options, host: LOOPBACK, port: route.run.port, localAddress: undefined };
  if (route.isClient && !own) return redirected;

  const lookup = (name, hints, done) => {
    const proceed = () => checkPort(socket, route, (isDown) => {
      // The client's listeners may reject a loopback address.
      const listeners = socket.rawListeners('lookup');
      socket.removeAllListeners('lookup');
      if (isDown) done(refusal(route.addresses ? route.addresses[0] : host, options.port));
      else done(null, hints.all ? [{ address: LOOPBACK, family: 4 }] : LOOPBACK, 4);
      listeners.forEach((listener) => socket.on('lookup', listener));
    });

    if (!own) return proceed();
    return own(host, hints, (error, found, family) => {
      const addresses = error ? [] : [].concat(found || []).map((each) => each.address || each).filter(isIP);
      // The gateway may know a name that DNS does not. Tracing agents replace dns.lookup, and npm's lookup only caches it.
      if (!addresses.length) {
        if (!options.lookup) return proceed();
        if (!error || error.hostname !== host || !systemLookup) return done(error, found, family);
        return systemLookup(host, hints, (isUnknown) => (isUnknown ? proceed() : done(error)));
      }
      route.addresses = addresses.slice(0, ADDRESSES_MAX);
      addresses.forEach((address) => socket.emit('lookup', null, address, isIP(address), host));
      return proceed();
    });
  };
  return { ...redirected, host: isIP(host) ? 'localhost' : host, lookup };
}

// A socket that no HTTP client has taken may only be testing the port, so it must fail if the host is down.
function checkPort(socket, route, done) {
  const isBare = () => !route.isClient && !socket._httpMessage && !socket.writableLength && !socket.destroyed;
  return isBare() ? ask(socket, route, 'reachable', isBare, (status) => done(status === '502')) : done(false);
}

// `done` gets the listener's status, if any.
function ask(socket, route, check, isNeeded, done) {
  const probe = connectDirectly.call(new (require('net').Socket)(), route.run.port, LOOPBACK);
  const stop = () => probe.destroy();
  let status;

  socket.once('close', stop);
  return probe.on('error', stop).on('connect', () => {
    if (isNeeded() && isLive(route.run)) probe.write(connectRequest(route, `Counterfoil-Check: ${check}`));
    else stop();
  }).on('data', (response) => {
    status = String(response).split(' ')[1];
    stop();
  }).on('close', () => {
    socket.removeListener('close', stop);
    done(status);
  });
}

function connectRequest(route, header) {
  const addresses = route.addresses ? `Counterfoil-Address: ${route.addresses.join(',')}\r\n` : '';
  return `CONNECT ${route.target} HTTP/1.1\r\n${authorizationOf(route.run)}${addresses}${header}\r\n\r\n`;
}

// This comes before the TLS handshake and any buffered write. The listener does not respond, so the rest is the client's
// own socket, with its own timeouts, half-close and errors.
function startTunnel() {
  const route = tunnels.get(this);
  if (!route) return;

  try {
    if (!isLive(route.run)) throw refusal(LOOPBACK, route.run.port);
    fs.writeSync(this._handle.fd, connectRequest(route, 'Counterfoil-Tunnel: silent') + (route.settings || ''));
  } catch (error) {
    this.destroy(error);
  }
}

// Proxies

function isProxy({ host, port }) {
  return Boolean(listenerAt(host, port)) || usersProxies.has(authority(canonicalName(host), Number(port)));
}

// The first request decides. A tunnel to another host stays with the user's proxy. Plain requests go to the listener,
// because the next one on the connection may be for a named host.
function writeToProxy(socket, write, pieces) {
  const request = readProxyRequest(pieces);
  const run = request && (request.isTunnel ? request.run : runs.find(isLive));

  if (request && request.run && !isLive(request.run)) return socket.destroy(endedRefusal(request.name, request.port));
  if (!(request && request.isTunnel) && !runs.some(isLive)) takeWrite(socket, writeToProxy);
  if (run && request.isTunnel) tunnels.set(socket, { run });
  else if (request && request.isTunnel) report(request.target);
  if (!run || listenerAt(socket.remoteAddress, socket.remotePort)) return write();

  const bytes = Buffer.concat(pieces.map((piece) => Buffer.from(piece.chunk, piece.encoding)));
  const end = bytes.indexOf('\n') + 1;
  const authorized = Buffer.concat([bytes.subarray(0, end), Buffer.from(authorizationOf(run)), bytes.subarray(end)]);
  return moveToListener(socket, run, () => write(authorized));
}

// Any other server may be a proxy that the program has chosen. After a plain request, the next may be for a named host.
function writeElsewhere(socket, write, pieces, isPlainProxy) {
  const request = quietly(() => readProxyRequest(pieces));

  if (request && !listenerAt(socket.remoteAddress, socket.remotePort)) reportBypass(request, 'proxy');
  if (request ? !request.isTunnel : isPlainProxy) takeWrite(socket, (...args) => writeElsewhere(...args, true));
  return write();
}

function readProxyRequest([{ chunk }]) {
  const start = chunk.slice(0, REQUEST_START_BYTES).toString('latin1');
  const match = /^(?:CONNECT |[A-Z-]+ (https?):\/\/(?:[^\s/]*@)?)([^\s/?]+?)(?::(\d+))?[ /?]/i.exec(start);
  if (!match) return undefined;

  const name = canonicalName(match[2]);
  const port = match[3] || (match[1] === 'http' ? 80 : 443);
  return { run: runNaming(name, port, true), name, port, target: authority(name, port), isTunnel: !match[1] };
}

// Exchanges the socket's unused connection for one to the listener. A second connect() would repeat its events.
function moveToListener(socket, run, then) {
  const spare = connectDirectly.call(new (require('net').Socket)().pause(), run.port, LOOPBACK);

  spare.on('error', (error) => socket.destroy(error)).on('connect', () => {
    const old = socket._handle;
    const handle = spare._handle;
    const owner = old && Object.getOwnPropertySymbols(old).find((key) => old[key] === socket);
    if (!owner || !isLive(run)) return spare.destroy(refusal(LOOPBACK, run.port));

    socket._handle = Object.assign(handle, { [owner]: socket, reading: old.reading });
    spare._handle = Object.assign(old, { [owner]: spare });
    spare.destroy();
    handle.setNoDelay(true);
    if (handle.reading) handle.readStart();
    return then();
  });
}

// TLS

function patchTls(tls) {
  const { connect, createSecureContext } = tls;

  tls.connect = function (...args) {
    const first = connectOptions(args);
    const more = args.slice(1, 3).find((each) => each !== null && typeof each === 'object');
    const options = first && quietly(() => withTrust(tls, { ...first, ...more }));
    if (!options) return connect.apply(this, args);

    const secure = connect.call(this, options, ...callbackOf(args));
    if (options.socket && !options[ROUTE]) quietly(() => watchOwnSocket(secure, options));
    return secure;
  };
  tls.createSecureContext = function (...args) {
    const context = createSecureContext.apply(this, args);
    if (!args[0] || !args[0].ca) usesDefaultRoots.add(context);
    return context;
  };
  tls.createSecureContext[INSTALLED] = true;
  if (tls.setDefaultCACertificates) changeArguments(tls, 'setDefaultCACertificates', () => { hasOwnDefaultRoots = true; });
}

// The client names the host only now. It has connected to an address, or through a proxy if it has already written.
function watchOwnSocket(secure, options) {
  const find = (port) => quietly(() => findRoute(
    { ...options, host: secure.remoteAddress, port, path: undefined }, options.servername));
  const isProxied = options.socket.bytesWritten;

  if (!options.servername) return;
  secure.prependOnceListener('secure', () => {
    const route = find(isProxied ? options.port : secure.remotePort);
    if (route && (isProxied || route.bypass === 'http2')) reportBypass(route, isProxied ? 'proxy' : 'http2');
  });
  if (isProxied) return;
  takeWrite(secure, (_, write) => {
    const route = find(secure.remotePort) || find(options.port);
    return route ? writeIfAllowed(secure, write, route) : write();
  });
}

// Returns the options with the route, and with the run's CA if that leads to a listener.
function withTrust(tls, options) {
  const { socket } = options;
  const route = socket ? tunnels.get(socket) : findRoute(options, options.servername);
  if (!route || route.bypass) return { ...options, [ROUTE]: route };

  const roots = hasOwnRoots(tls, options) ? OWN_ROOTS : 0;
  const mayBeRelayed = roots || options.cert || socket || route.addresses || ownLookup(options);
  // A central gateway may only tunnel the host, and the user's roots may have its next CA.
  if (!mayBeRelayed && !route.run.updates) return { ...options, ca: pemOf(route.run.authorities), [ROUTE]: route };

  const secureContext = options.secureContext || tls.createSecureContext(options);
  const settings = roots | (secureContext.context.getCertificate() ? OWN_CERTIFICATE : 0);

  addTrust(secureContext, route.run);
  if (settings) route.settings = String.fromCharCode(settings);
  if (socket) route.isClient = true;
  if (socket && route.settings && !socket.connecting) fs.writeSync(socket._handle.fd, route.settings);
  return { ...options, secureContext, [ROUTE]: route };
}

// Whether the client may accept a certificate that the gateway rejects.
function hasOwnRoots(tls, options) {
  const extra = inherited.NODE_EXTRA_CA_CERTS;
  const verifies = 'rejectUnauthorized' in options ? options.rejectUnauthorized !== false
    : process.env.NODE_TLS_REJECT_UNAUTHORIZED !== '0';

  return !verifies || options.ca || options.pfx || options.secureContext || options.checkServerIdentity
    || hasOwnDefaultRoots || !tls.createSecureContext[INSTALLED] || (extra && !isRunsFile(extra));
}

// The listener may relay to the real server, so the context keeps its roots. It may serve other hosts too, for which the
// run's CA is not valid. In Node.js 20, adding to the default roots drops those of NODE_EXTRA_CA_CERTS.
function addTrust(secureContext, run) {
  const { context } = secureContext;

  if (run.trustedBy.has(context)) return;
  run.trustedBy.add(context);
  context.addCACert(pemOf(run.authorities));
  if (usesDefaultRoots.has(secureContext) && !hasOwnDefaultRoots && inherited.NODE_EXTRA_CA_CERTS) {
    if (run.updates && !run.extraRoots) run.extraRoots = quietly(readExtraRoots);
    quietly(() => context.addCACert(run.extraRoots || fs.readFileSync(inherited.NODE_EXTRA_CA_CERTS)));
  }
}

// This process's environment

function isRunsProxy(value) {
  return typeof value === 'string' && value.startsWith('http://counterfoil:');
}

function isRunsFile(value = '') {
  return value.includes('/counterfoil-run-') && (value.endsWith('.pem') || value.endsWith('/wgetrc'));
}

function isRunsSwitch(name, value = '') {
  return name === 'auto_proxy' ? value.startsWith(BROWSER_SCRIPT) : value === SWITCHES[name];
}

function put(env, name, value) {
  if (value) env[name] = value;
  else delete env[name];
}

// Next.js joins the values of repeated options, as in --require="HOOK OTHER".
function removeHooks(env) {
  const { NODE_OPTIONS: options = '', PYTHONPATH: path = '' } = env;

  if (path.includes(HOOKS)) put(env, 'PYTHONPATH', path.split(':').filter((entry) => !entry.includes(HOOKS)).join(':'));
  if (options === REQUIRE) {
    delete env.NODE_OPTIONS;
  } else if (options.includes(HOOKS)) {
    const hook = `[\\w/.-]*${HOOKS}[\\w/.-]*`;
    const option = `--(require|allow-fs-read)[ =]${hook}`;
    put(env, 'NODE_OPTIONS', options.replace(new RegExp(`^(${option} ?)+| ${option}|${hook} | ${hook}`, 'g'), ''));
  }
}

function usersProxiesFor(names) {
  const own = names.map((name) => inherited[SAVED + name]);
  return [...own, inherited.ALL_PROXY, inherited.all_proxy].filter(Boolean);
}

// Returns the host and port of an HTTP proxy. Requests to a SOCKS or HTTPS proxy cannot be read on their way.
function plainProxy(value) {
  const url = quietly(() => new URL(value));
  return url && url.protocol === 'http:' && authority(canonicalName(url.hostname), url.port || 80);
}

// Some clients drop their own agent and roots once they see a proxy. The listener stays visible only in front of a
// proxy that would otherwise get the requests to the named hosts.
function hideVariables(env) {
  for (const names of PROXY_VARIABLES) {
    const proxies = usersProxiesFor(names).map(plainProxy);
    const isPlain = proxies.every(Boolean);

    for (const proxy of isPlain ? proxies : []) usersProxies.add(proxy);
    for (const name of names) {
      if (!isRunsProxy(inherited[name])) continue;
      if (isPlain) put(env, name, env[SAVED + name]);
      else seesListener = true;
    }
  }
  // These would replace the roots of npm's configuration files and of NODE_EXTRA_CA_CERTS, for every host.
  for (const name of ['npm_config_cafile', 'NPM_CONFIG_CAFILE']) {
    if (isRunsFile(env[name]) && !env[SAVED + name]) delete env[name];
  }
  restoreProxySettings(env);
  if (seesListener) restoreAfterRun();
}

function restoreAfterRun() {
  const timer = setInterval(() => {
    if (isListening(runs[0])) return;
    clearInterval(timer);
    restoreVariables(process.env);
    quietly(renewEnvironmentAgents);
  }, WATCH_MS).unref();
}

function entriesOf(list) {
  return list ? list.split(' ').join(',').split(',').filter(Boolean) : [];
}

// Clients fall back on the other spelling.
function exemptions(env, name, prefix = '') {
  return entriesOf(env[prefix + name] || env[`${prefix}no_proxy`] || env[`${prefix}NO_PROXY`]);
}

// The run has removed the named hosts from the user's list and added loopback. A script may have extended or replaced it.
function restoreNoProxy(env, name) {
  const saved = env[SAVED + name];
  if (saved === undefined || env[name] === undefined) return;

  const users = exemptions(env, name, SAVED);
  const entries = entriesOf(env[name]);
  const hasRunsLoopback = entries.includes('0.0.0.0')
    && (entries.includes('127.0.0.0/8') || description.includes(' 127.') || description.includes(',127.'));
  const added = entries.filter((entry) => !users.includes(entry) && !(hasRunsLoopback && NO_PROXY_LOOPBACK.includes(entry)));
  if (hasRunsLoopback || !added.length) put(env, name, [saved, ...added].filter(Boolean).join(','));
}

function restoreProxySettings(env) {
  NO_PROXY_VARIABLES.forEach((name) => restoreNoProxy(env, name));
  ['auto_proxy', ...Object.keys(SWITCHES)].forEach((name) => {
    if (isRunsSwitch(name, env[name])) put(env, name, env[SAVED + name]);
  });
}

function restoreVariables(env) {
  for (const name of Object.keys(env)) {
    if (isRunsProxy(env[name]) || isRunsFile(env[name])) put(env, name, env[SAVED + name]);
  }
  restoreProxySettings(env);
}

// With the user's NODE_USE_ENV_PROXY, Node.js has read the run's proxy variables before this file, and has queued a
// warning that it gives only if there is a proxy.
function renewEnvironmentAgents() {
  if (!globalThis[DISPATCHER] || globalThis[DISPATCHER].constructor.name !== 'EnvHttpProxyAgent') return;

  globalThis[DISPATCHER] = new globalThis[DISPATCHER].constructor();
  for (const client of [require('http'), require('https')]) {
    if (client.globalAgent.options.proxyEnv) client.globalAgent = new client.Agent(client.globalAgent.options);
  }
  if (PROXY_VARIABLES.some((names) => names.some((name) => process.env[name]))) return;
  const emit = process.emit;
  process.emit = function (...args) {
    return args[0] === 'warning' && args[1] && args[1].code === 'UNDICI-EHPA' ? false : emit.apply(this, args);
  };
}

// Children

// `words` is the child's command line.
function childEnvironment(given, words) {
  const env = {};
  for (const name in given) if (given[name] !== undefined) env[name] = String(given[name]);

  if (isListening(runs[0])) addProxy(env);
  else restoreVariables(env);
  return addHooks(env, words);
}

function addHooks(env, words) {
  const prepend = (name, value, separator) => {
    env[name] = env[name] ? value + separator + env[name] : value;
  };

  removeHooks(env);
  if (!('COUNTERFOIL_HOOK' in env)) env.COUNTERFOIL_HOOK = description;
  prepend('PYTHONPATH', PYTHON_HOOK, ':');
  // Under its permission model, Node.js does not start unless it may read this file. A shell's command cannot be told.
  if (PERMISSION.test(env.NODE_OPTIONS)) prepend('NODE_OPTIONS', [...permissions(), REQUIRE].join(' '), ' ');
  else if (!needsPermission(words)) prepend('NODE_OPTIONS', REQUIRE, ' ');
  return env;
}

// The listener forwards to the user's proxy, so it serves a child that has that one, or none if the user has none.
function hasUsersRoute(env, names) {
  const users = usersProxiesFor(names);
  const given = names.filter((name) => name in env).map((name) => env[name]);

  if (!given.length && (env.ALL_PROXY || env.all_proxy)) {
    return Object.values(env).some(isRunsFile) || users.includes(env.ALL_PROXY || env.all_proxy);
  }
  return given.length ? given.every((value) => value === runs[0].url || users.includes(value)) : !users.length;
}

// The proxy comes with all the variables that a child needs to use it. A child that has only roots of its own would
// reject the run's certificate.
function addProxy(env) {
  const roots = Object.keys(inherited).filter((name) => isRunsFile(inherited[name]));
  const canTrust = Object.values(env).some(isRunsFile) || (roots.length && !roots.some((name) => env[name]));
  const proxies = [].concat(...PROXY_VARIABLES.filter((names) => hasUsersRoute(env, names)));
  if (!canTrust || !proxies.length) return;

  for (const name of proxies) {
    if (!isRunsProxy(env[name])) put(env, SAVED + name, env[name]);
    env[name] = runs[0].url;
  }
  for (const [name, value] of Object.entries(inherited)) {
    if (!(name in env) && (isRunsFile(value) || isRunsSwitch(name, value))) env[name] = value;
  }
  const java = JAVA_OPTIONS.exec(inherited.JAVA_TOOL_OPTIONS);
  const own = env.JAVA_TOOL_OPTIONS || '';
  if (java && !JAVA_OPTIONS.test(own)) env.JAVA_TOOL_OPTIONS = `${java[0]} ${own}`.trim();
  addNoProxy(env);
}

// The run's list, with the changes that the program has made to the user's.
function addNoProxy(env) {
  const given = { ...env };

  for (const name of NO_PROXY_VARIABLES) {
    const wanted = exemptions(given, name);
    const users = exemptions(inherited, name, SAVED);
    const kept = entriesOf(inherited[name]).filter((entry) => wanted.includes(entry) || NO_PROXY_LOOPBACK.includes(entry));

    env[name] = [...new Set([...kept, ...wanted.filter((entry) => !users.includes(entry))])].join(',');
    if (env[name] !== given[name] || !(SAVED + name in env)) env[SAVED + name] = given[name] || '';
  }
}

function permissions() {
  return [ALLOW, ...runs.filter((run) => run.updates).map((run) => `--allow-fs-read=${run.updates}`)];
}

function needsPermission(words) {
  const line = words.join(' ');
  return /\bnode(js)?\b/.test(line) && PERMISSION.test(line) && !line.includes(ALLOW);
}

// Returns the arguments of `file`, with the permission to read this file if it is Node.js and needs that.
function allowHook(file, args) {
  const at = /(^|\/)node(js)?$/.test(file) ? args.findIndex((word) => /^--(experimental-)?permission$/.test(word)) : -1;
  const isOption = at >= 0 && args.slice(0, at).every((word) => String(word).startsWith('-'));
  return isOption && !args.includes(ALLOW) ? [...args.slice(0, at + 1), ...permissions(), ...args.slice(at + 1)] : args;
}

function childPairs(pairs, words) {
  const given = {};
  for (const pair of pairs) given[pair.slice(0, pair.indexOf('='))] = pair.slice(pair.indexOf('=') + 1);
  return Object.entries(childEnvironment(given, words)).map(([name, value]) => `${name}=${value}`);
}

// Replaces owner[name] with a function that first passes its arguments through `change`.
function changeArguments(owner, name, change) {
  owner[name] = new Proxy(owner[name], {
    apply: (target, receiver, args) => Reflect.apply(target, receiver, quietly(() => change(...args)) || args),
    construct: (target, args, derived) => Reflect.construct(target, quietly(() => change(...args)) || args, derived),
  });
}

function patchChildProcess(childProcess) {
  const withEnvironment = (options, words) => ({
    ...options, env: childEnvironment((options && options.env) || process.env, words),
  });
  const changeSync = (file, ...rest) => {
    const hasArgs = Array.isArray(rest[0]) || rest[0] == null;
    const options = rest[hasArgs ? 1 : 0];
    if (options != null && typeof options !== 'object') return undefined;
    const args = allowHook(file, (hasArgs && rest[0]) || []);
    return [file, args, withEnvironment(options, [file, ...args])];
  };

  changeArguments(childProcess.ChildProcess.prototype, 'spawn', (options) => {
    const args = [options.args[0], ...allowHook(options.file, options.args.slice(1))];
    return [{ ...options, args, envPairs: childPairs(options.envPairs, args) }];
  });
  changeArguments(childProcess, 'spawnSync', changeSync);
  changeArguments(childProcess, 'execFileSync', changeSync);
  changeArguments(childProcess, 'execSync', (command, options) => [command, withEnvironment(options, [command])]);
}

// An earlier preload may have kept the synchronous functions.
function patchSpawnBinding() {
  const { emitWarning } = process;

  process.emitWarning = () => {}; // for --pending-deprecation
  const binding = quietly(() => process.binding('spawn_sync'));
  process.emitWarning = emitWarning;
  changeArguments(binding, 'spawn', (options) => [{ ...options, envPairs: childPairs(options.envPairs, options.args) }]);
}

// A worker inherits this preload, unless it has an environment or options of its own.
function patchWorker(threads) {
  changeArguments(threads, 'Worker', (file, options) => {
    if (options.env && typeof options.env === 'object') return [file, { ...options, env: addHooks({ ...options.env }, []) }];
    if (!Array.isArray(options.execArgv)) return undefined;
    return [file, { ...options, execArgv: [`--require=${__filename}`, ...options.execArgv] }];
  });
  threads.setEnvironmentData(__filename, inherited);
}

// An addon reads the process's own environment: to pass it on, as Nx's task runner does, or to find its client's proxy.
function showToAddon(addon) {
  const head = Buffer.alloc(ADDON_HEAD_BYTES);
  const fd = fs.openSync(addon, 'r');

  quietly(() => fs.readSync(fd, head, 0, head.length, 0));
  fs.closeSync(fd);
  const imports = head.toString('latin1');
  if (/\0(execvp|posix_spawnp?|popen)\0/.test(imports)) showVariables(['NODE_OPTIONS', 'PYTHONPATH']);
  else if (/\0(getaddrinfo|curl_easy_init)\0/.test(imports)) showVariables([]);
}

// Shows the run's values of these, and its proxy in place of the user's.
function showVariables(names) {
  const env = childEnvironment(process.env, []);
  const proxies = PROXY_VARIABLES.filter((pair) => usersProxiesFor(pair).length);

  for (const name of names.concat(...proxies, proxies.length ? NO_PROXY_VARIABLES : [])) put(process.env, name, env[name]);
  if (proxies.length) seesListener = true;
}

// Agents often run their shell commands through node-pty, whose addon bypasses child_process.
function patchProcess() {
  const dlopen = process.dlopen;

  process.dlopen = function (addon, file, ...rest) {
    const result = dlopen.call(this, addon, file, ...rest);
    if (/\bpty\.node$/.test(file)) {
      quietly(() => changeArguments(addon.exports, 'fork',
        (program, args, pairs, ...more) => [program, args, childPairs(pairs, [program, ...args]), ...more]));
    } else {
      quietly(() => showToAddon(file));
    }
    return result;
  };
  if (process.execve) {
    changeArguments(process, 'execve', (file, args, env) => [file, args, childEnvironment(env || process.env, args)]);
  }
}
