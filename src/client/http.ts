/** Queries a node's HTTP endpoint (client port + 2000) and parses the responses. */

import http from 'node:http';
import type { Failure } from '../base/errors.ts';
import { type Fields, fieldsIn } from '../base/json.ts';
import { GATEWAY_SERVER } from '../core/protocol/http/responses.ts';
import { readAddress } from '../core/roster/record.ts';
import {
  type Access,
  ANONYMOUS,
  basicOf,
  isDenial,
  type TlsFiles,
  tlsFailureOf,
  tlsOptionsOf,
} from './access.ts';
import { type Address, addressText } from './address.ts';
import type { Endpoint } from './endpoints.ts';
import { type HttpResponse, type Outgoing, readWhole, sendRequest } from './http-request.ts';
import { reasonOf as socketReasonOf } from './socket-error.ts';

export const HTTP_PORT_OFFSET = 2000;
const PORT_MAX = 65_535;

/** What to do when no node answers. */
export const HTTP_HINT = `Start the nodes, or name them with --http HOST:PORT (the client port + ${HTTP_PORT_OFFSET}).`;

/** Null if the HTTP port would be out of range. */
export function httpAddressOf({ host, port }: Address): Address | null {
  return port + HTTP_PORT_OFFSET > PORT_MAX ? null : { host, port: port + HTTP_PORT_OFFSET };
}

export interface HttpRequest {
  readonly path: string;
  readonly timeoutMs: number;
  readonly access: Access;
  readonly headers?: Readonly<Record<string, string>>;
  /** With a body it is a POST. */
  readonly body?: string;
}

export interface Unanswered {
  readonly reason: string;
  /** The node may have got the request. */
  readonly wasSent: boolean;
}

/** A node refuses an unknown Host without a login. The user chose this address, so send localhost. */
export const headersOf = (tool: string) => ({
  'x-apex-kv': tool,
  'content-type': 'application/json',
  host: 'localhost',
});

/** A request on a connection of its own, with TLS and a login as `access` has them. */
function outgoingOf(address: Address | Endpoint, given: StreamRequest): Outgoing {
  const { path, access, body, signal, method = body === undefined ? 'GET' : 'POST' } = given;
  const headers = {
    ...('name' in address ? { host: address.name } : {}),
    ...(access.login === null ? {} : { authorization: basicOf(access.login) }),
    ...given.headers,
  };
  const { host, port } = address;
  const trust = access.tls && { protocol: 'https:', ...tlsOptionsOf(access.tls, address) };
  return { ...trust, host, port, method, path, headers, body, signal, agent: false };
}

/** The addresses that have completed a handshake, by the command's TLS files. */
const SPEAKS_TLS = new WeakMap<TlsFiles, Set<string>>();

/**
 * Why the handshake of a request failed. Null: the error is not about TLS. A node that dies in a
 * handshake looks like one without TLS, so a node that has spoken TLS before only counts as unreachable.
 */
function handshakeFailureOf(
  error: NodeJS.ErrnoException,
  address: Address,
  { tls }: Access,
): string | null {
  if (tls === null) return null;
  const hasDied = error.code === 'ECONNRESET' && SPEAKS_TLS.get(tls)?.has(addressText(address));
  return hasDied ? null : tlsFailureOf(error);
}

export interface StreamRequest extends HttpRequest {
  readonly method?: 'GET' | 'POST';
  readonly signal?: AbortSignal | undefined;
}

/**
 * Returns the response as soon as its head has come, which is all that `timeoutMs` limits. A failed
 * handshake is returned like a node's refusal, with the code TLS_FAILED.
 */
export async function httpBegin(
  address: Address | Endpoint,
  given: StreamRequest,
): Promise<http.IncomingMessage | HttpResponse | Unanswered> {
  const { timeoutMs, access } = given;
  const { tls } = access;
  let timer: NodeJS.Timeout | undefined;
  let wasSent = false;
  const connected = (): void => {
    wasSent = true;
    if (tls) SPEAKS_TLS.getOrInsertComputed(tls, () => new Set<string>()).add(addressText(address));
  };
  const head = sendRequest(outgoingOf(address, given), (request) => {
    timer = setTimeout(() => request.destroy(new Error(silence(timeoutMs))), timeoutMs);
    request.on('socket', (socket) => socket.once(tls ? 'secureConnect' : 'connect', connected));
  });
  try {
    const response = await head;
    const { server } = response.headers;
    if (server !== GATEWAY_SERVER) return response;
    response.destroy();
    return { reason: 'this is a client port, not the HTTP port', wasSent: false };
  } catch (error) {
    const detail = wasSent ? null : handshakeFailureOf(error as Error, address, access);
    if (detail === null) return { reason: reasonOf(error as Error, timeoutMs), wasSent };
    return { status: 403, body: JSON.stringify({ code: 'TLS_FAILED', detail }) };
  } finally {
    clearTimeout(timer);
  }
}

/** The same with the whole response within `timeoutMs`. */
export async function httpAsk(
  address: Address | Endpoint,
  request: HttpRequest,
): Promise<HttpResponse | Unanswered> {
  const { timeoutMs } = request;
  const signal = AbortSignal.timeout(timeoutMs);
  const head = await httpBegin(address, { ...request, signal });
  if (!(head instanceof http.IncomingMessage)) return head;
  return await readWhole(head).catch((error) => ({
    reason: reasonOf(signal.reason ?? error, timeoutMs),
    wasSent: true,
  }));
}

/** Returns the response or an error message. */
export async function httpGet(
  address: Address | Endpoint,
  path: string,
  timeoutMs: number,
  access = ANONYMOUS,
): Promise<HttpResponse | string> {
  const answer = await httpAsk(address, { path, timeoutMs, access });
  return 'reason' in answer ? answer.reason : answer;
}

/** The HTTP addresses of the members that an answer names in `addresses`. */
export function httpAddressesIn({ addresses }: { readonly addresses?: unknown }): Address[] {
  if (!Array.isArray(addresses)) return [];
  const clients = addresses.flatMap((text) => readAddress(`${text}`) ?? []);
  return clients.flatMap((client) => httpAddressOf(client) ?? []);
}

/** The refusal, if TLS failed, or if TLS, a login or a right is missing. */
export function denialIn(page: HttpResponse | string): Failure | null {
  if (typeof page === 'string' || page.status < 400 || page.status >= 500) return null;
  const { code, detail } = fieldsIn(page.body) ?? {};
  return isDenial(code) ? { code, detail: `${detail}` } : null;
}

const silence = (timeoutMs: number): string => `no answer within ${timeoutMs} ms`;

function reasonOf(error: Error, timeoutMs: number): string {
  const isLate = error.name === 'AbortError' || error.name === 'TimeoutError';
  return isLate ? silence(timeoutMs) : socketReasonOf(error);
}

export interface Readiness {
  readonly isReady: boolean;
  /** Failed checks and warnings. */
  readonly notes: readonly string[];
}

/** A node reports two checks under an alias too. */
export const withoutAlias = (note: string): string =>
  note.replace(/^seat:/, 'vote:').replace(/^room:/, 'space:');

/** Parses `/readyz?verbose`: `[+]` passed, `[-]` failed, `[!]` is a warning. */
export function readReadiness({ status, body }: HttpResponse): Readiness {
  const notes = body.split('\n').flatMap((line) => /^\[[-!]\] (.*)$/.exec(line)?.[1] ?? []);
  const plain = notes.map(withoutAlias);
  const isFirst = (_: string, at: number): boolean => plain.indexOf(plain[at]!) === at;
  return { isReady: status === 200, notes: notes.filter(isFirst) };
}

/** Reads one sample of Prometheus text; NaN if it is missing. `label`: `role="leader"`. */
export function readMetric(text: string, name: string, label: string | null = null): number {
  for (const line of text.split('\n')) {
    const match = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/.exec(line);
    if (match === null || match[1] !== name) continue;
    if (label === null || (match[2] ?? '').split(',').includes(label)) return Number(match[3]);
  }
  return Number.NaN;
}

/** Returns an error message if no node answered. */
export function readinessIn(page: HttpResponse | string): Readiness | string {
  if (typeof page === 'string') return page;
  const denial = denialIn(page);
  if (denial !== null) return `${denial.code} ${denial.detail}`;
  const isOurs = page.status === 200 || page.status === 503;
  return isOurs ? readReadiness(page) : `HTTP status ${page.status}`;
}

/** The fields of a page of JSON. There are none if the node gave no such page. */
export const fieldsOfPage = (page: HttpResponse | string): Fields =>
  (typeof page === 'string' ? null : fieldsIn(page.body)) ?? {};
