import { toBase64, utf8 } from './bytes.js';
import { queryText } from './router.js';

// A request needs the session's cookie and this token. Other sites, and other ports of this host, cannot read it.
// A proxy may serve several consoles under paths of one origin, and they share the storage.
export const TOKEN_KEY = `flymq.token:${location.pathname}`;

/** After this time without an answer, what the console shows may be untrue. */
export const PATIENCE_MS = 10_000;

/** The broker has refused a request (RFC 9457). The status is 0 if it did not answer. */
export class ApiError extends Error {
  constructor(status, detail) {
    super(detail);
    this.status = status;
  }
}

/** A tag for templates that escapes the names in a path: path`topics/${name}`. */
export const path = (texts, ...names) => String.raw(texts, ...names.map(segment));

// Proxies and browsers change some percent-encoded names, such as .. and those with a slash. They leave base64url alone.
const segment = (name) =>
  /^[\w.-]+$/.test(name) && /[^.]/.test(name)
    ? name
    : `~${toBase64(utf8(name)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`;

export const get = (address, query, signal) => send('GET', address, { query, signal });

export async function send(method, address, options) {
  const response = await request(method, address, options);
  try {
    const text = await response.text();
    return text ? JSON.parse(text) : null;
  } catch (error) {
    throw error instanceof SyntaxError
      ? new ApiError(502, 'The answer is not from the broker. Check the proxy in front of it.')
      : unanswered(error, options?.signal);
  }
}

export async function request(method, address, options = {}) {
  const token = localStorage.getItem(TOKEN_KEY);
  try {
    return await fetchOrThrow(method, `api/v1/${address}${queryText(options.query)}`, options);
  } catch (error) {
    // The user may have logged in anew while the request was on its way.
    if (error.status === 401 && token === localStorage.getItem(TOKEN_KEY)) dispatchEvent(new Event('sessionend'));
    throw error;
  }
}

export const hasSession = () => localStorage.getItem(TOKEN_KEY) !== null;

export const forgetSession = () => localStorage.removeItem(TOKEN_KEY);

export async function logIn(user, password) {
  const response = await fetchOrThrow('POST', 'session', { body: { user, password } });
  localStorage.setItem(TOKEN_KEY, (await response.json()).token);
}

export async function logOut() {
  await fetchOrThrow('DELETE', 'session', {});
  forgetSession();
}

/** A signal for a request that a working node answers at once. A node that hangs keeps its connections open. */
export const promptly = () => AbortSignal.timeout(PATIENCE_MS);

export const NO_ANSWER = 'The broker does not answer. Check that it is running.';

const unanswered = (error, signal) =>
  signal?.aborted && signal.reason?.name !== 'TimeoutError' ? error : new ApiError(0, NO_ANSWER);

async function fetchOrThrow(method, url, { body, signal }) {
  const headers = { 'FlyMQ-Session': localStorage.getItem(TOKEN_KEY) ?? 'none' };
  if (body) headers['Content-Type'] = 'application/json';
  let response;
  try {
    response = await fetch(url, { method, headers, signal, body: body && JSON.stringify(body) });
  } catch (error) {
    throw unanswered(error, signal);
  }
  if (response.ok) return response;
  const isProblem = response.headers.get('Content-Type')?.includes('json');
  const detail = isProblem ? (await response.json().catch(() => null))?.detail : null;
  throw new ApiError(response.status, detail ?? `The answer was ${response.status} ${response.statusText}.`);
}
