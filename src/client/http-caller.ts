/** Calls a cluster's HTTP API at whichever node can answer. failover.ts has the rules. */
import { type ErrorCode, isErrorCode } from '../base/errors.ts';
import { type Fields, fieldsIn } from '../base/json.ts';
import { type Access, CommandError, isDenial } from './access.ts';
import { type Address, addressText } from './address.ts';
import { type CallRules, failOver, NodeFault, Unserved } from './failover.ts';
import { HTTP_HINT, headersOf, httpAddressesIn, httpAsk, type Unanswered } from './http.ts';
import type { HttpResponse } from './http-request.ts';
import { type KnownNode, KnownNodes } from './known-nodes.ts';

/** Like the status 503, these codes say nothing about what another node would answer. */
const OF_ONE_NODE: readonly ErrorCode[] = [
  'TLS_FAILED',
  'NOT_A_MEMBER',
  'WRONG_VERSION',
  'OVERLOADED',
  'UNAVAILABLE',
  'UNCERTAIN',
];

export interface HttpCallerOptions {
  readonly access: Access;
  /** How long one node may take to answer. */
  readonly timeoutMs: number;
  /** The command's name for `headersOf`. A POST needs it. */
  readonly tool?: string;
  /** True: the caller does not go to the members that a refusal names. */
  readonly staysAtGiven?: boolean;
}

export interface HttpCall<Body> extends CallRules {
  readonly path: string;
  /** It is sent as JSON in a POST. Without it the call is a GET. */
  readonly body?: object;
  /** Parses an answer of status 200. Null: the next node is asked. The default reads JSON. */
  readonly read?: (text: string) => Body | null;
  /** An answer that is not good is returned only if no node has a good one. */
  readonly isGood?: (body: Body) => boolean;
  /** Further refusals after which the next node is asked. */
  readonly asksNextAfter?: (code: ErrorCode) => boolean;
  /** If it is given, a node without the route fails with WRONG_VERSION and this detail. */
  readonly whyMissing?: string;
}

export class HttpCaller {
  /** Whether any node has answered any call, with a refusal or not. */
  hasReachedNode = false;
  readonly nodes: KnownNodes;
  readonly #options: HttpCallerOptions;

  constructor(given: readonly Address[], options: HttpCallerOptions) {
    this.nodes = new KnownNodes(given);
    this.#options = options;
  }

  /** Throws CommandError: a node's refusal, UNCERTAIN, or UNAVAILABLE if no node answers. */
  async call<Body = Fields>(call: HttpCall<Body>): Promise<Body> {
    let fallback: Body | null = null;
    const attempt = async (node: KnownNode): Promise<Body> => {
      const body = await this.#ask(node, call);
      if (call.isGood?.(body) ?? true) return body;
      fallback ??= body;
      throw new NodeFault('refused', 'UNAVAILABLE', 'its answer is incomplete');
    };
    try {
      return await failOver(() => this.nodes.round(), call, attempt);
    } catch (error) {
      if (!(error instanceof Unserved)) throw error;
      if (fallback !== null) return fallback;
      throw error.wasRefused
        ? error
        : new CommandError(error.code, `${error.detail}. ${HTTP_HINT}`);
    }
  }

  async #ask<Body>(node: KnownNode, call: HttpCall<Body>): Promise<Body> {
    const { access, timeoutMs, tool, staysAtGiven } = this.#options;
    const { path, read = (text) => fieldsIn(text) as Body | null } = call;
    const headers = tool === undefined ? {} : headersOf(tool);
    const sent = call.body === undefined ? {} : { body: JSON.stringify(call.body) };
    const page = await httpAsk(node, { path, timeoutMs, access, headers, ...sent });
    if ('reason' in page) throw faultIn(page);
    const body = page.status === 200 ? read(page.body) : null;
    if (body !== null) {
      this.#reached(node);
      return body;
    }
    const fault = faultIn(page, call.whyMissing);
    if (fault.stage !== 'refused') throw fault;
    this.#reached(node);
    if (!staysAtGiven) this.nodes.learn(httpAddressesIn(fieldsIn(page.body) ?? {}));
    const { code, detail } = fault;
    if (page.status === 503 || OF_ONE_NODE.includes(code) || call.asksNextAfter?.(code))
      throw fault;
    throw new CommandError(code, isDenial(code) ? `${addressText(node)}: ${detail}` : detail);
  }

  #reached(node: KnownNode): void {
    this.hasReachedNode = true;
    this.nodes.askFirst(node);
  }
}

/** Reads a response that is not the wanted one. `whyMissing` is as in HttpCall. */
export function faultIn(page: HttpResponse | Unanswered, whyMissing?: string): NodeFault {
  if ('reason' in page) {
    return new NodeFault(page.wasSent ? 'unanswered' : 'unsent', 'UNAVAILABLE', page.reason);
  }
  const { status, body } = page;
  if (whyMissing !== undefined && (status === 404 || status === 405)) {
    return new NodeFault('refused', 'WRONG_VERSION', whyMissing);
  }
  const { code, detail } = fieldsIn(body) ?? {};
  if (typeof code === 'string' && isErrorCode(code)) {
    return new NodeFault('refused', code, `${detail}`);
  }
  // A proxy may have forwarded the request before it failed.
  const stage = status >= 500 ? 'unanswered' : 'unsent';
  return new NodeFault(stage, 'UNAVAILABLE', `not a node's answer, HTTP status ${status}`);
}
