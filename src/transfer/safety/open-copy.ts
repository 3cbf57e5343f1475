/**
 * Keeps a copy from showing more to clients without a login than its source does (ADR 0076).
 *
 * 1. Before the first key, a target that is more open is closed if it is empty and the tool has a login
 *    of its own there. Otherwise the tool refuses, because closing would lock out itself or the
 *    target's clients.
 * 2. A target that already has the copy is closed, even if that locks the tool out. An admin is left:
 *    one of the target's, one of the source's, or a new one whose password goes into a private file.
 * 3. If that target serves clients in its other API, the copy is removed instead.
 * 4. Closing gives the target the source's user `default`, and the source's users that it lacks. If the
 *    source's users are unknown, it turns `default` off.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { EXIT } from '../../base/exit.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import { accountIn, isAdmin, isClosedByEtcd } from '../../core/access/in-force.ts';
import { DEFAULT_USER, nameIn, readLine } from '../../core/access/record.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { readFollowReport, SOURCE_NAME_BYTES_MAX } from '../../core/features/follow/public.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { fieldsIn } from '../../core/switch-over/status.ts';
import { stateFolder } from '../../terminal/home.ts';
import type { Progress } from '../../terminal/progress.ts';
import { ClusterConnection } from '../connection.ts';
import { TransferFailure } from '../failure.ts';
import { adviceAt, namesOf } from '../switch-over/advice.ts';
import {
  CLOSED,
  type Exposure,
  exposureOf,
  isMoreOpen,
  OPEN,
  type Reached,
  sightOfCluster,
} from './exposure.ts';

export const OPEN_COPY_FLAG = '--allow-open-copy';
export const OPEN_COPY_HELP =
  'copy a source that needs a login, although the cluster lets clients in without one';

/** The admin of rule 2. */
const RESCUE_USER = 'rescue';

export interface Guarded {
  readonly name: string;
  readonly exposure: Exposure;
  /** The lines of the source's record of users, if it is a cluster. */
  readonly users?: readonly string[];
  /** The source admits only clients with a certificate, and may admit all of those. */
  readonly needsCertificate?: boolean;
}

/**
 * nothing   the target has no keys
 * copy      it follows this source, and has no other keys
 * shared    it follows this source, and has keys in its other API
 * other     it has keys that are no copy of this source, or the tool may not ask
 */
type Holding = 'nothing' | 'copy' | 'shared' | 'other';

/** Rule 3. The caller removes the copy, once it has stopped writing. */
export class CopyExposed extends TransferFailure {}

/** Turns a line of ACL LIST into one of the catalog's record. */
export const asRecorded = (line: string): string => line.replace(/^user (\S+)/, '$1 0');

/** The words of ACL SETUSER that make a user equal to this line. */
export function wordsToSetUser(line: string): string[] {
  const { name, rules } = readLine(line);
  return ['ACL', 'SETUSER', name, 'reset', ...rules];
}

export const newPassword = (): string => randomBytes(32).toString('hex');

export const wordsToAddAdmin = (name: string, password: string): string[] =>
  wordsToSetUser(`${name} 0 on >${password} ~* &* +@all`);

function isAdminWithPassword(line: string): boolean {
  const account = accountIn(line);
  return isAdmin(account) && account.passwords.length > 0;
}

export class CopyGuard {
  readonly target: Reached;
  readonly name: string;
  /** No later state of the source can matter: the operator accepts an open copy, or the target is closed. */
  isSettled: boolean;
  readonly #progress: Progress;
  readonly #connection: ClusterConnection;

  constructor(target: Reached, allowsOpen: boolean, progress: Progress) {
    this.target = target;
    this.name = namesOf(target).name;
    this.isSettled = allowsOpen;
    this.#progress = progress;
    this.#connection = new ClusterConnection(target.nodes, target.timeoutMs, target.access);
  }

  /**
   * Returns once the target is no more open than the source, or else throws. `hasBegun` says that this
   * command has written the target's copy.
   */
  async admit(source: Guarded, hasBegun = false): Promise<void> {
    if (!(await this.isMoreOpenThan(source))) return;
    const holding = await this.#holding(hasBegun ? null : source.name);
    if (holding === 'shared') throw this.#exposure(source);
    const hasLogin = await this.hasLogin();
    if (holding === 'other' || (holding === 'nothing' && !hasLogin)) throw this.refusal(source);
    if (hasLogin) return await this.secure(source);
    const login = await this.#leaveAdmin(source);
    await this.secure(source);
    const message = `this command has no login at ${this.name}. Repeat it with ${login}.`;
    throw new TransferFailure(EXIT.NOT_AUTHORISED, message);
  }

  /** Returns why `admit` would stop the command, or null. It changes nothing. */
  async obstacleTo(source: Guarded): Promise<string | null> {
    if (!(await this.isMoreOpenThan(source))) return null;
    const mayClose = ['nothing', 'copy'].includes(await this.#holding(source.name));
    return mayClose && (await this.hasLogin()) ? null : this.refusal(source).message;
  }

  /** Acts as `admit` if the target follows this source, and otherwise does nothing. */
  async protectCopy(source: Guarded, hasBegun = false): Promise<void> {
    if (!(await this.isMoreOpenThan(source))) return;
    const holding = await this.#holding(hasBegun ? null : source.name);
    if (holding === 'copy' || holding === 'shared') await this.admit(source, hasBegun);
  }

  async isMoreOpenThan({ exposure, needsCertificate }: Guarded): Promise<boolean> {
    if (this.isSettled || !(needsCertificate || isMoreOpen(OPEN, exposure))) return false;
    const lines = await this.users();
    // Only a visit tells if the tool is no admin, or if the nodes may be too old to enforce `auth enable`.
    const isSeen = async () => ['all', 'some'].includes(await sightOfCluster(this.target));
    const ofOutside = async () => ((await isSeen()) ? OPEN : CLOSED);
    const needsVisit = lines === null || lines.some(isClosedByEtcd);
    const own = needsVisit ? await ofOutside() : exposureOf(lines);
    this.isSettled = !isMoreOpen(own, CLOSED);
    if (this.isSettled || isMoreOpen(own, exposure)) return !this.isSettled;
    return needsCertificate === true && (await sightOfCluster(this.target)) !== 'certificate';
  }

  refusal({ name, needsCertificate }: Guarded): TransferFailure {
    const cause = `${name} needs a ${needsCertificate ? 'certificate' : 'login'}, but ${this.name} lets clients in without one, so everybody could read the copy.`;
    const flag = needsCertificate
      ? ' Start it with --tls-client-auth require, or let it ask for a login.'
      : '';
    return new TransferFailure(EXIT.PRECONDITION_FAILED, `${cause}${flag} ${this.#advice}`);
  }

  /** Rule 4. */
  async secure({ name, exposure, users = [], needsCertificate }: Guarded): Promise<void> {
    const own = new Set((await this.users())!.map(nameIn));
    const line = users.find((it) => nameIn(it) === DEFAULT_USER);
    const isUsable = line && !needsCertificate && !isMoreOpen(exposureOf(users), exposure);
    for (const user of users) if (!own.has(nameIn(user))) await this.demand(wordsToSetUser(user));
    await this.demand(wordsToSetUser(isUsable ? line : `${DEFAULT_USER} 0 off`));
    const how = isUsable ? "is now as the source's" : 'is now turned off';
    this.#progress.say(`note: ${name} needs a login, so the user default of ${this.name} ${how}`);
  }

  /** Whether the tool is an admin that does not depend on the user `default`. */
  async hasLogin(): Promise<boolean> {
    const reply = await this.#ask(['ACL', 'WHOAMI']);
    return reply.kind !== '-' && textOf(reply) !== DEFAULT_USER && (await this.users()) !== null;
  }

  /** The lines of the target's record of users, or null if the tool may not list them. */
  async users(): Promise<string[] | null> {
    const reply = await this.#ask(['ACL', 'LIST']);
    if (reply.kind === '-') return null;
    return reply.items.map((it) => asRecorded(textOf(it)!));
  }

  async demand(words: readonly string[]): Promise<void> {
    const reply = await this.#ask(words);
    if (reply.kind !== '-') return;
    const message = `${this.name} cannot be closed to clients without a login: ${textOf(reply)}.`;
    throw accessErrorOf(reply) ?? new TransferFailure(EXIT.ERROR, `${message} ${this.#advice}`);
  }

  close(): void {
    this.#connection.close();
  }

  get #advice(): string {
    const text = 'Run `kv user add admin --admin` and `kv user disable default`';
    const steps = adviceAt(namesOf(this.target), text);
    return `${steps}, and repeat this command with that login in APEX_USER and APEX_PASSWORD. To accept an open copy, add ${OPEN_COPY_FLAG}.`;
  }

  #exposure({ name }: Guarded): CopyExposed {
    const cause = `${name} needs a login now, but ${this.name} serves other keys to clients without one.`;
    return new CopyExposed(EXIT.PRECONDITION_FAILED, `${cause} ${this.#advice}`);
  }

  /** Rule 2. Returns the words that tell the operator how to log in. */
  async #leaveAdmin({ users = [] }: Guarded): Promise<string> {
    const own = (await this.users())!.filter((line) => nameIn(line) !== DEFAULT_USER);
    const added = users.filter((line) => !own.some((it) => nameIn(it) === nameIn(line)));
    const admins = [...own, ...added].filter(isAdminWithPassword).map(nameIn);
    if (admins.length > 0) return `the login of an admin (${admins.join(', ')})`;
    const password = newPassword();
    const file = attempt(() => {
      const path = join(stateFolder(), `${RESCUE_USER}-${randomBytes(4).toString('hex')}.password`);
      mkdirSync(stateFolder(), { recursive: true, mode: 0o700 });
      writeFileSync(path, `${password}\n`, { mode: 0o600, flag: 'wx' });
      return path;
    });
    await this.demand(wordsToAddAdmin(RESCUE_USER, password));
    return file === null
      ? `the user ${RESCUE_USER}, after you have run \`kv user passwd ${RESCUE_USER} --local DIRECTORY\` on a node`
      : `--user ${RESCUE_USER} --password-file ${file}`;
  }

  /** Unless `source` is null, the last importer must have reported that name. */
  async #holding(source: string | null): Promise<Holding> {
    const groups: Map<string, string>[] = [];
    do {
      const reply = await this.#ask(['FOLLOW', 'STATUS', `${groups.length}`]);
      if (reply.kind === '-') return 'other';
      groups.push(fieldsIn(reply.items.map((it) => textOf(it)!)));
    } while (groups.length < Number(groups[0]!.get('groups')));
    const inAll = (field: string, value: string) => groups.every((it) => it.get(field) === value);
    // The first keys of a running importer may be under way.
    const mayGetKeys = source === null && inAll('phase', 'following');
    if (inAll('empty', '1') && !mayGetKeys) return 'nothing';
    const reported = readFollowReport(latin1Bytes(groups[0]!.get('report') ?? ''))?.source;
    const isOfSource = source === null || reported === source.slice(0, SOURCE_NAME_BYTES_MAX);
    if (!inAll('phase', 'following') || !isOfSource) return 'other';
    const api = groups[0]!.get('api') ?? 'all';
    const isAlone = api === 'all' || inAll(api === 'etcd' ? 'redisEmpty' : 'etcdEmpty', '1');
    return isAlone ? 'copy' : 'shared';
  }

  async #ask(words: readonly string[]): Promise<RespReply> {
    return (await this.#connection.send([words]))[0]!;
  }
}
