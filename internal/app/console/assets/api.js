// Requests to the API, and who sends them.

const BASE = new URL('../api/v1/', import.meta.url); // relative, so that a proxy may add a path prefix
const TOKEN_KEY = 'lockstep.token';
const READ_TIMEOUT_MS = 20_000;
const ROLES = ['viewer', 'operator', 'admin'];

export const session = {
  /** @type {Caller} */
  caller: { name: '', role: 'viewer', tokens: false },
  /** Called when the service rejects the token, or asks for one. */
  onUnauthorized() {},
  token: () => sessionStorage.getItem(TOKEN_KEY),
  /** @param {string} token */
  signIn: (token) => sessionStorage.setItem(TOKEN_KEY, token),
  signOut: () => sessionStorage.removeItem(TOKEN_KEY),
};

/** Without api.tokens, this is how a viewer becomes an admin. */
export const SIGN_IN = 'To make changes, open the link that lockstep console prints';

/** Returns why the caller may not use a control, or '' if they may. @param {Role} role */
export function denied(role) {
  if (ROLES.indexOf(session.caller.role) >= ROLES.indexOf(role)) return '';
  return session.caller.tokens ? `Needs the ${role} role` : SIGN_IN;
}

/** The "by" of a change. With tokens the service records the token's name. */
export const by = () => (session.caller.tokens ? undefined : 'web console');

export class ApiError extends Error {
  /** @param {string} message @param {string} code The API's error code; '' if the response did not come from the API. */
  constructor(message, code) {
    super(message);
    this.code = code;
  }
}

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** Reports whether a change may have been made although its request failed. @param {unknown} error */
export const outcomeUnknown = (error) => error instanceof ApiError && ['', 'timeout', 'not_ready'].includes(error.code);

/** @param {string} link @param {(string | number)[]} segments */
export const linkPath = (link, ...segments) => ['links', link, ...segments].map(encodeURIComponent).join('/');

/** Encodes the parameters that have a value. @param {Query} query */
export function queryString(query) {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== '');
  return given.length ? `?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}` : '';
}

/** @template T @param {string} path @param {Query} query @returns {Promise<T>} */
export const get = (path, query = {}) => request(path + queryString(query), { signal: AbortSignal.timeout(READ_TIMEOUT_MS) });

/** A POST has no timeout here: the service bounds it. @template T @param {string} path @param {object} body @returns {Promise<T>} */
export const post = (path, body) => request(path, { method: 'POST', body: JSON.stringify(body) });

/** @template T @param {string} path @param {RequestInit} init @returns {Promise<T>} */
async function request(path, init) {
  const token = session.token();
  const headers = new Headers(init.body ? { 'Content-Type': 'application/json' } : {});
  if (token) headers.set('Authorization', `Bearer ${token}`);
  const response = await fetch(new URL(path, BASE), { ...init, headers, cache: 'no-store' }).catch(() => {
    throw new ApiError(init.signal?.aborted ? 'the request timed out' : 'the connection failed', '');
  });
  const body = await response.json().catch(() => null); // a proxy's error page is not JSON
  if (response.ok && body) return body;
  const error = body?.error;
  if (!error?.code) throw new ApiError(`HTTP ${response.status} without a response from Lockstep`, '');
  if (error.code === 'unauthorized' && token === session.token()) session.onUnauthorized();
  throw new ApiError(error.hint ? `${error.message} (${error.hint})` : error.message, error.code);
}
