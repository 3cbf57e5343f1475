import type { ErrorCode, Failure } from '../../base/errors.ts';
import type { Access } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import type { Unserved } from '../../client/failover.ts';
import { httpAddressesIn } from '../../client/http.ts';
import { type HttpCall, HttpCaller } from '../../client/http-caller.ts';
import { GROUPS_PATH, type GroupsView } from '../../operator/groups/types.ts';
import { MEMBERS_PATH, type MembersView } from '../../operator/membership/types.ts';

const ANSWER_WITHIN_MS = 20_000;
/** An election, or a node that is catching up, ends within this time. */
const RETRY_FOR_MS = 10_000;

/** Every call throws CommandError. */
export class MemberApi {
  readonly #caller: HttpCaller;

  constructor(given: readonly Address[], access: Access) {
    this.#caller = new HttpCaller(given, { access, timeoutMs: ANSWER_WITHIN_MS, tool: 'member' });
  }

  /** A view with a leader, if any node has one. */
  async view(): Promise<MembersView> {
    const view = await this.get<MembersView>(MEMBERS_PATH, (it) => it.leader !== null);
    const addresses = view.members.map(({ address }) => address);
    this.#caller.nodes.learn(httpAddressesIn({ addresses }));
    return view;
  }

  /** A view in which all groups have a leader, if any node has one. The asked node may be cut off. */
  groups(): Promise<GroupsView> {
    return this.get<GroupsView>(GROUPS_PATH, ({ groups }) => groups.every((it) => it.isAvailable));
  }

  get<Body extends object>(path: string, isGood: (body: Body) => boolean = () => true) {
    return this.#call<Body>({ path, isRepeatable: true, isGood });
  }

  /** It repeats the request, so the request must be harmless to repeat. */
  post<Body extends object>(path: string, body: object): Promise<Body> {
    const mayPass = ({ code }: Unserved) => code === 'UNAVAILABLE' && this.#caller.hasReachedNode;
    return this.#call<Body>({ path, body, isRepeatable: true, retryForMs: RETRY_FOR_MS, mayPass });
  }

  #call<Body>(call: HttpCall<Body>): Promise<Body> {
    const rules = { rankOf, whyMissing: `the node runs a version without this command` };
    return this.#caller.call({ ...call, ...rules });
  }
}

export const isFailure = (answer: object): answer is Failure => 'code' in answer;

/** If all nodes refuse, the first of these is reported. Any other code comes before them. */
const LEAST_TELLING = ['UNAVAILABLE', 'OVERLOADED', 'WRONG_VERSION', 'NOT_A_MEMBER', 'TLS_FAILED'];

const rankOf = (code: ErrorCode): number => -LEAST_TELLING.indexOf(code);
