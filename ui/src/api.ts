/** Requests to a node's API. Every failure becomes an `ApiError` with a cause and a remedy. */
import type { ErrorBody } from '../../src/operator/status/types.ts';
import { HOME_URL } from './live.ts';
import { loginHeaders, noteRefusal } from './login.ts';

export class ApiError extends Error {
  readonly body: ErrorBody;

  constructor(body: ErrorBody) {
    super(body.detail);
    this.body = body;
  }
}

export function errorBodyOf(error: unknown): ErrorBody {
  if (error instanceof ApiError) return error.body;
  return { code: 'ERROR', detail: String(error), remedy: 'Reload the page.' };
}

export interface Call {
  readonly method?: 'PUT' | 'POST' | 'DELETE';
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
  /** The node to ask; by default the one that served the page. */
  readonly url?: string;
  readonly signal?: AbortSignal;
  /** A refusal is about the given password, and not about the page's login. */
  readonly isLogin?: boolean;
}

export async function call(path: string, options: Call = {}): Promise<Response> {
  const { method = 'GET', query, body = null, url = HOME_URL, signal = null } = options;
  const change = method === 'GET' ? {} : { 'x-apex-kv': '1' };
  const headers = { ...options.headers, ...loginHeaders(), ...change };
  const search = new URLSearchParams({ ...query, quiet: '' });
  const address = `${url}/api/v1/${path}${path.includes('?') ? '&' : '?'}${search}`;
  const silence = method === 'GET' ? NO_ANSWER : OUTCOME_UNKNOWN;
  const response = await fetch(address, { method, headers, body, signal }).catch(() => {
    throw new ApiError(silence);
  });
  const status = Number(response.headers.get('x-apex-status') ?? response.status);
  if (status < 400) return response;
  const isOurs = response.headers.has('x-apex-status');
  if (status === 401 && isOurs && !options.isLogin) noteRefusal(headers);
  // Not JSON: a proxy has answered. After a 502 or 504 the node may have got the request.
  const unreadable = status >= 500 ? silence : refusedByProxy(status);
  throw new ApiError(await response.json().catch(() => unreadable));
}

export async function callJson<Body>(path: string, options: Call = {}): Promise<Body> {
  return (await call(path, options)).json();
}

const refusedByProxy = (status: number): ErrorBody => ({
  code: 'UNAVAILABLE',
  detail: `the request was refused with status ${status}`,
  remedy:
    'If there is a proxy in front of the node, check its access rules and its limit on uploads.',
});

const NO_ANSWER: ErrorBody = {
  code: 'UNAVAILABLE',
  detail: 'the node does not answer',
  remedy: 'Start it, or open the dashboard of another node.',
};

const OUTCOME_UNKNOWN: ErrorBody = {
  code: 'UNCERTAIN',
  detail: 'the node did not answer, so a change may or may not have been applied',
  remedy: 'Read the key before you try again.',
};
