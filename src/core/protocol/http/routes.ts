/** Decides what a whole request to the gateway asks for: a call, or a response that needs none. */
import { WORK } from '../../budget/budget.ts';
import { GRPC } from '../../etcd/errors.ts';
import { type CallStatus, unimplemented } from '../grpc/call.ts';
import { messagesOfJson } from '../grpc/json-reader.ts';
import { ETCD_VERSION, METHODS, type Method } from '../grpc/methods.ts';
import type { Routed } from './exchange.ts';
import type { RequestHead } from './headers.ts';
import { JSON_ITEMS_MAX, type MessageLimit } from './limits.ts';
import { probeOf, routeProbe } from './probes.ts';
import { errorResponse, type Response } from './responses.ts';
import type { HttpState } from './state.ts';
import { tooLarge } from './stream.ts';

const BY_PATH = new Map<string, Method>(
  METHODS.flatMap((method) =>
    method.gatewayPaths.flatMap((path) => [
      [`/v3/${path}`, method] as const,
      [`/v3beta/${path}`, method] as const,
    ]),
  ),
);

/** Parsing JSON and Base64 costs more than a copy. */
const BYTE_WORK = 2 * WORK.STEP;

const VERSION = JSON.stringify({
  etcdserver: ETCD_VERSION,
  etcdcluster: ETCD_VERSION,
  storage: ETCD_VERSION,
});

/** `/serving` tells a balancer without a login what `role:master` does. Unlike `/readyz`, it outlasts an election. */
const SERVING: Response = { status: 200, type: 'text', body: 'ok\n' };
const NOT_SERVING: Response = {
  status: 503,
  type: 'text',
  body: 'this node is starting, or has no quorum\n',
};

const NOT_FOUND = errorResponse({ code: GRPC.NOT_FOUND, text: 'Not Found' });
const WRONG_VERB = {
  ...errorResponse({ code: GRPC.UNIMPLEMENTED, text: 'Method Not Allowed' }),
  status: 405,
};

export function route(http: HttpState, head: RequestHead, body: Uint8Array): Routed | Response {
  const { verb } = head;
  const path = head.path.split('?', 1)[0]!;
  const method = BY_PATH.get(path);
  http.out.credit -= WORK.KEY + BYTE_WORK * (head.path.length + body.length);
  if (method !== undefined) return verb === 'POST' ? routeCall(method, body, http.out) : WRONG_VERB;
  if (/^\/v3(beta)?\//.test(path)) return errorResponse(unimplemented(path));
  if (verb !== 'GET') return NOT_FOUND;
  if (path === '/version') return { status: 200, type: 'json', body: VERSION };
  if (path === '/serving') return http.out.takesClients() ? SERVING : NOT_SERVING;
  const probe = probeOf(path, head.path.slice(path.length + 1));
  return probe === null ? NOT_FOUND : routeProbe(probe);
}

function routeCall(method: Method, body: Uint8Array, limit: MessageLimit): Routed | Response {
  const messages = messagesOfJson(method.request, body, JSON_ITEMS_MAX);
  if (typeof messages === 'string') {
    return errorResponse({ code: GRPC.INVALID_ARGUMENT, text: messages });
  }
  const refusal = refusalOf(method, messages, limit);
  if (refusal !== null) return errorResponse(refusal);
  const isStream = method.shape === 'streams' || method.shape === 'responses';
  return { method, messages, form: isStream ? 'stream' : 'single' };
}

function refusalOf(
  method: Method,
  messages: readonly Uint8Array[],
  limit: MessageLimit,
): CallStatus | null {
  if (messages.length > 1 && method.shape !== 'streams') {
    return { code: GRPC.INVALID_ARGUMENT, text: 'the body has more than one message' };
  }
  const large = messages.find(({ length }) => length > limit.messageBytesMax);
  return large === undefined ? null : tooLarge(large.length, limit);
}
