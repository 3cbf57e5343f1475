/** Who may use which route. callers.ts finds the user, and origins.ts has the rules for browsers. */
import type { IncomingMessage } from 'node:http';
import type { Failure } from '../../base/errors.ts';
import { RIGHT } from '../../core/access/categories.ts';
import { ACCESS, EVERY_DATABASE, type Rights } from '../../core/access/rights.ts';
import { mayRun } from '../../core/protocol/resp/table.ts';
import { securityOf } from '../../runtime/tls/http.ts';
import { type Answer, refusal, withHeaders } from './answer.ts';
import { type Caller, type Callers, isProven } from './callers.ts';
import type { Members } from './members.ts';
import {
  type AnonymousFrom,
  isMemberOrigin,
  isOtherOrigin,
  type Source,
  whyNotLocal,
} from './origins.ts';

export const CHANGE_HEADER = 'x-apex-kv';

export interface Rule {
  /**
   * user       any user, so `default` while it is on
   * keys       the same, from an allowed origin; the node then checks the user's rights
   * logs       an admin who may see all keys and channels, from an allowed origin
   * refusals   a user who may run ACL LOG, from an allowed origin
   * settings   an admin who may run CONFIG SET
   * members    an admin, from an allowed origin
   * backup     a user with the right backup, or an admin who may read all keys, from an allowed origin
   * peer       only another node
   */
  readonly needs:
    | 'nothing'
    | 'user'
    | 'keys'
    | 'logs'
    | 'refusals'
    | 'settings'
    | 'members'
    | 'backup'
    | 'peer';
  /** What a refusal calls it, in the plural. By default `needs`. */
  readonly subject?: string;
  /** It shows what these commands do, so an admin who is denied one of them is refused. */
  readonly commands?: readonly string[];
  /** Other nodes and their dashboards may use it too. */
  readonly isShared?: boolean;
}

export class Authorizer {
  readonly #callers: Callers;
  readonly #members: Members;
  readonly #anonymousFrom: AnonymousFrom;

  constructor(callers: Callers, members: Members, anonymousFrom: AnonymousFrom) {
    this.#callers = callers;
    this.#members = members;
    this.#anonymousFrom = anonymousFrom;
  }

  /** The caller or the refusal. Null: it may go on without a user. */
  async admit(request: IncomingMessage, rule: Rule): Promise<Caller | Answer | null> {
    if (rule.needs === 'nothing') return null;
    if (rule.needs === 'peer' || rule.needs === 'logs' || rule.needs === 'refusals') {
      if (await this.#members.isPeer(request.headers)) return null;
      return rule.needs === 'peer' ? ONLY_PEERS : await this.admitUser(request, rule);
    }
    // A peer's first check needs a request back to it, which is needless without logins.
    const verdict = await this.admitUser(request, rule);
    if (!('status' in verdict) || !rule.isShared) return verdict;
    return (await this.#members.isPeer(request.headers)) ? null : verdict;
  }

  async admitUser(request: IncomingMessage, rule: Rule): Promise<Caller | Answer> {
    const { needs, subject = needs } = rule;
    const caller = await this.#callers.identify(request, needs !== 'user');
    if ('code' in caller) return denial(caller, request);
    const isPrivate = needs !== 'user' && needs !== 'settings';
    const reason = isPrivate ? this.#whyForbidden(request, caller, rule) : null;
    if (reason !== null) return refusal(403, 'HTTP_FORBIDDEN', reason);
    const lacked = lackedRight(caller.user.rights, rule);
    if (lacked === null) return caller;
    this.#callers.forbid(request, caller, subject);
    const what = needs === 'backup' ? 'backups' : subject;
    return refusal(403, 'FORBIDDEN', `${what} need ${lacked}, which ${caller.user.name} lacks`);
  }

  #whyForbidden(request: IncomingMessage, caller: Caller, rule: Rule): string | null {
    const { isShared, needs } = rule;
    const { headers, httpVersion, method, socket } = request;
    const address = this.#anonymousFrom === 'anywhere' ? null : (socket.remoteAddress ?? '');
    const { isEncrypted } = securityOf(request);
    const source: Source = { address, headers, isEncrypted, httpVersion };
    const members = this.#members.addresses(source.isEncrypted);
    const reason = isProven(caller) ? null : whyNotLocal(source, members, SUBJECTS[needs]);
    if (reason !== null) return reason;
    // Only our own page has a token.
    const isOurPage = isProven(caller) && caller.proof === 'token';
    const isTrusted = isOurPage || (isShared && isMemberOrigin(headers.origin, members));
    if (!isTrusted && isOtherOrigin(source))
      return 'this request comes from a page of another origin';
    const isReading = method === 'GET' || method === 'HEAD';
    return isReading || CHANGE_HEADER in headers
      ? null
      : `a change needs the header ${CHANGE_HEADER}`;
  }
}

/** Names what the user lacks for the rule. Null: the user has all that it needs. */
function lackedRight(rights: Rights, { needs, commands }: Rule): string | null {
  if (needs === 'user' || needs === 'keys') return null;
  if (needs === 'backup') return mayBackUp(rights) ? null : 'the right backup';
  if (needs === 'refusals') return maySeeRefusals(rights) ? null : 'the right to run ACL LOG';
  if (!rights.has(RIGHT.ADMIN)) return 'the right admin';
  const denied = (needs === 'settings' ? ['config|set'] : commands)?.find(
    (it) => !mayRun(rights, it),
  );
  if (denied !== undefined) return `the command ${denied}`;
  return needs !== 'logs' || rights.seesEverything
    ? null
    : 'the right to see all keys and channels';
}

const SUBJECTS: Partial<Record<Rule['needs'], string>> = {
  members: 'changes of members',
  backup: 'backups',
};

export const mayBackUp = (rights: Rights): boolean =>
  rights.has(RIGHT.BACKUP) ||
  (rights.has(RIGHT.ADMIN) && rights.allowsKeys(ACCESS.READ, EVERY_DATABASE, ''));

export const maySeeRefusals = (rights: Rights): boolean =>
  mayRun(rights, 'acl|log') && rights.seesEverything;

const ONLY_PEERS = refusal(403, 'FORBIDDEN', 'only the nodes of this cluster may use this route');

/** A browser gets no challenge: it would show a dialog, and keep the password beyond a logout. */
export function denial({ code, detail }: Failure, { headers }: IncomingMessage): Answer {
  if (code === 'PROTECTED_MODE') return refusal(403, code, detail);
  if (code !== 'AUTH_REQUIRED' && code !== 'AUTH_FAILED') return refusal(503, code, detail);
  const answer = refusal(401, code, detail);
  if (headers['user-agent']?.startsWith('Mozilla/')) return answer;
  return withHeaders(answer, { 'www-authenticate': 'Basic realm="APEX-KV", charset="UTF-8"' });
}
