/** Asks a cluster about its members and groups over HTTP, at whichever node can answer. */

import { setTimeout as sleep } from 'node:timers/promises';
import { type Failure, failure, isErrorCode } from '../../base/errors.ts';
import { fieldsIn } from '../../base/json.ts';
import type { Access } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { endpointsOf } from '../../client/endpoints.ts';
import { HTTP_HINT, headersOf, httpAddressesIn, httpAsk } from '../../client/http.ts';
import type { MembersView } from '../../runtime/api/membership/types.ts';
import type { GroupsView } from '../../runtime/groups/types.ts';

export const MEMBERS_PATH = '/api/v1/members';
const GROUPS_PATH = '/api/v1/groups';
const ANSWER_WITHIN_MS = 20_000;
/** An election, or a node that is catching up, ends within this time. */
const RETRY_FOR_MS = 10_000;
const RETRY_AFTER_MS = 250;
const HEADERS = headersOf('member');

const OLDER =
  'runs a version that cannot change members. First upgrade every node, ' +
  'then run `kv config set feature-level 4`';

function whyMissing(path: string): string {
  if (path === GROUPS_PATH) return 'runs a version with only one group';
  return path.startsWith(MEMBERS_PATH) ? OLDER : 'runs a version without this command';
}

export class MemberApi {
  readonly #given: readonly Address[];
  readonly #access: Access;
  /** The members that nodes have named. They outlast a removal of all the given nodes. */
  #learned: readonly Address[] = [];
  #last: Address | null = null;

  constructor(given: readonly Address[], access: Access) {
    this.#given = given;
    this.#access = access;
  }

  /** A view with a leader, if any node has one. */
  async view(): Promise<MembersView | Failure> {
    const view = await this.#ask<MembersView>(MEMBERS_PATH, null, (it) => it.leader !== null);
    if (!('code' in view)) this.#learn(view.members.map(({ address }) => address));
    return view;
  }

  /** A view in which all groups have a leader, if any node has one. The asked node may be cut off. */
  groups(): Promise<GroupsView | Failure> {
    const isGood = ({ groups }: GroupsView): boolean => groups.every((it) => it.isAvailable);
    return this.#ask<GroupsView>(GROUPS_PATH, null, isGood);
  }

  get<Body extends object>(path: string): Promise<Body | Failure> {
    return this.#ask<Body>(path, null, () => true);
  }

  /** It repeats the request, so the request must be harmless to repeat. */
  async post<Body extends object>(path: string, request: object): Promise<Body | Failure> {
    const giveUpAt = performance.now() + RETRY_FOR_MS;
    for (;;) {
      const answer = await this.#ask<Body>(path, JSON.stringify(request), () => true);
      const isPassing = isFailure(answer) && answer.code === 'UNAVAILABLE' && this.#last !== null;
      if (!isPassing || performance.now() >= giveUpAt) return answer;
      await sleep(RETRY_AFTER_MS);
    }
  }

  #learn(addresses: readonly string[]): void {
    const named = httpAddressesIn({ addresses });
    if (named.length > 0) this.#learned = named;
  }

  /** Nodes may name further members while it runs. */
  *#candidates(): Generator<Address> {
    const tried = new Set<string>();
    for (;;) {
      const all = [...(this.#last === null ? [] : [this.#last]), ...this.#given, ...this.#learned];
      const next = all.find((address) => !tried.has(addressText(address)));
      if (next === undefined) return;
      tried.add(addressText(next));
      yield next;
    }
  }

  async #ask<Body extends object>(
    path: string,
    body: string | null,
    isGood: (body: Body) => boolean,
  ): Promise<Body | Failure> {
    const reasons: string[] = [];
    let fallback: Body | Failure | null = null;
    for (const address of this.#candidates()) {
      for await (const endpoint of endpointsOf([address])) {
        const answer = await this.#askOne<Body>(endpoint, path, body);
        if (typeof answer === 'string') {
          reasons.push(`${addressText(endpoint)}: ${answer}`);
          continue;
        }
        this.#last = address;
        const isFinal = isFailure(answer) ? !isLocalTrouble(answer) : isGood(answer);
        if (isFinal) return answer;
        if (fallback === null || rankOf(answer) > rankOf(fallback)) fallback = answer;
      }
    }
    if (fallback !== null) return fallback;
    return failure('UNAVAILABLE', `no node answers: ${reasons.join('; ')}. ${HTTP_HINT}`);
  }

  /** A string says why there is no answer. */
  async #askOne<Body extends object>(
    address: Address,
    path: string,
    body: string | null,
  ): Promise<Body | Failure | string> {
    const request = { path, timeoutMs: ANSWER_WITHIN_MS, access: this.#access, headers: HEADERS };
    const response = await httpAsk(address, body === null ? request : { ...request, body });
    if ('reason' in response) return response.reason;
    if (response.status === 404 || response.status === 405) {
      const why = whyMissing(path);
      return failure('WRONG_VERSION', `the node at ${addressText(address)} ${why}`);
    }
    const fields = fieldsIn(response.body);
    if (fields !== null && response.status === 200) return fields as Body;
    const { addresses, code, detail } = fields ?? {};
    if (Array.isArray(addresses)) this.#learn(addresses);
    if (typeof code === 'string' && isErrorCode(code)) return failure(code, `${detail}`);
    return `HTTP status ${response.status}`;
  }
}

export const isFailure = (answer: object): answer is Failure => 'code' in answer;

/** What one node's answer is worth when none is final, least first. */
const LOCAL_TROUBLES = ['TLS_FAILED', 'NOT_A_MEMBER', 'WRONG_VERSION', 'OVERLOADED', 'UNAVAILABLE'];

const isLocalTrouble = ({ code }: Failure): boolean => LOCAL_TROUBLES.includes(code);

const rankOf = (answer: object): number =>
  isFailure(answer) ? LOCAL_TROUBLES.indexOf(answer.code) : LOCAL_TROUBLES.length;
