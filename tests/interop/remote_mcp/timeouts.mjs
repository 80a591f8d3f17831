// Lets a test expire the clients' own timeouts, so that it never races a real one.
export const TIMEOUT_MS = 123456;

const timers = new Map();
const cancellations = [];
const { setTimeout, clearTimeout, fetch } = globalThis;

globalThis.setTimeout = (callback, delay, ...values) => {
  const timer = setTimeout(callback, delay, ...values);
  if (delay === TIMEOUT_MS) timers.set(timer, callback);
  return timer;
};

globalThis.clearTimeout = (timer) => {
  timers.delete(timer);
  clearTimeout(timer);
};

AbortSignal.timeout = (delay) => {
  const controller = new AbortController();
  globalThis.setTimeout(() => controller.abort(new DOMException('The operation timed out', 'TimeoutError')), delay);
  return controller.signal;
};

globalThis.fetch = (url, options) => {
  const response = fetch(url, options);
  if (String(options?.body).includes('notifications/cancelled')) cancellations.push(response);
  return response;
};

// Expires the newest timeout, and waits until any cancellation that it caused has been accepted.
export async function expireTimeout() {
  const [timer, callback] = [...timers].at(-1);
  globalThis.clearTimeout(timer);
  callback();
  await new Promise(setImmediate);
  await Promise.all(cancellations.splice(0));
}
