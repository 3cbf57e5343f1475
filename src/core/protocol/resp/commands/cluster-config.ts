/**
 * The part of CONFIG that belongs to the cluster: the rows of setting-table.ts, and `requirepass`.
 *
 * One CONFIG SET becomes one request with a command for each store. An error in one command would
 * not undo the others, so the node checks all of them first.
 */
import { encodeUtf8 } from '../../../../base/text.ts';
import { DEFAULT_USER } from '../../../access/record.ts';
import { storeCommand } from '../../../apply/table.ts';
import { SERVED_LEVEL_MIN } from '../../../capabilities.ts';
import { Arguments, latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { error, type Reply } from '../../../commands/replies.ts';
import { readClasses } from '../../../event-classes.ts';
import { EVICTION_SETTINGS } from '../../../features/eviction/public.ts';
import {
  checkRequest,
  settingWord,
  wordsToGet,
  wordsToSet,
} from '../../../features/settings/public.ts';
import { plainText } from '../../../setting-kinds.ts';
import { changeOf, isInGroups, valuesIn } from '../../../setting-stores.ts';
import { type Assignment, parseSetting, type Setting, valuesFrom } from '../../../setting-table.ts';
import { type Login, PASSWORD_BYTES_MAX } from '../../logins.ts';
import { refuse, WAIT } from '../local.ts';
import type { Call } from '../state.ts';

export const IMMUTABLE = "can't set immutable config";
export const NO_SIZE = 'argument must be a memory value';

/** Redis has these too. The right to CONFIG SET suffices for them. */
const OF_REDIS = ['maxmemory', 'maxmemory-policy', 'timeout', 'maxclients'];

const isOfEviction = ({ key }: Setting): boolean => EVICTION_SETTINGS.some((it) => it === key);

const UNSURE = 'this node is starting or has no leader. Try again';

const hasLevel = ({ server }: Call, level: number): boolean =>
  Math.max(server.level(), server.leastLevel()) >= level;

export function isInConfig({ server }: Call, setting: Setting): boolean {
  if (setting.store === 'placement' && !server.directory.stores()?.policy) return false;
  return server.offeredLevel() >= setting.level;
}

/** Returns a function that gives the value of a setting that is now in force on this node. */
export function localTexts({ server }: Call): (setting: Setting) => string {
  const stores = server.directory.stores();
  const values = stores && valuesIn(stores);
  return ({ key, usual }) =>
    key === 'maxclients'
      ? `${server.status().connectionsMax}`
      : plainText(values?.[key] ?? usual ?? 0);
}

/** Adds the command that reads the setting from the store. False: `localTexts` must do. */
export function askStore(call: Call, setting: Setting): boolean {
  const { server } = call;
  if (!call.mayAskStore || !hasLevel(call, setting.level)) return false;
  // A node with few file descriptors has a lower limit than the cluster.
  const { maxclients } = server.directory.named();
  if (setting.key === 'maxclients' && server.status().connectionsMax < maxclients) return false;
  add(
    call,
    argumentsOf(isOfEviction(setting) ? ['EVICTION', 'GET', setting.name] : wordsToGet(setting)),
  );
  return true;
}

const argumentsOf = (words: readonly string[]): Arguments => Arguments.of(words.map(encodeUtf8));

function add({ list }: Call, args: Arguments): void {
  list.add(args, storeCommand(args)!.flags, 0, false);
}

/** What one CONFIG SET asks of the cluster. */
export class ClusterChange {
  readonly #call: Call;
  readonly #assignments: Assignment[] = [];
  /** One character for each byte. Null: the password stays. Empty: `default` needs none. */
  #password: string | null = null;

  constructor(call: Call) {
    this.#call = call;
  }

  /** Takes the value in that word. Returns why it is refused, or null. */
  take(setting: Setting, word: number): string | null {
    const { args } = this.#call;
    const text = settingWord(args, word);
    const value = text === null ? null : parseSetting(setting, text, 'redis');
    if (value === null) {
      if (setting.store === 'notify') return `${readClasses(args.view(word))}`;
      return setting.key === 'maxmemory' ? NO_SIZE : `argument must be ${setting.kind.help}`;
    }
    const obstacle = this.#obstacleTo(setting);
    // The value that such a node knows may be outdated.
    if (obstacle === UNSURE) return obstacle;
    // Tools set the values that they have read, which must succeed.
    if (obstacle !== null)
      return plainText(value) === localTexts(this.#call)(setting) ? null : obstacle;
    this.#assignments.push([setting, value]);
    return null;
  }

  takePassword(word: number): string | null {
    const { args } = this.#call;
    if (args.bytes[word]! > PASSWORD_BYTES_MAX)
      return `a password has at most ${PASSWORD_BYTES_MAX} bytes`;
    this.#password = latin1(args.view(word));
    return this.#obstacleAt(SERVED_LEVEL_MIN, 'ACL SETUSER');
  }

  #obstacleTo(setting: Setting): string | null {
    if (setting.isFixed) return IMMUTABLE;
    if (setting.key === 'featureLevel') return 'use kv config set, which checks every member first';
    const command = isOfEviction(setting) ? 'EVICTION' : wordsToSet([setting, ''])[0];
    return this.#obstacleAt(setting.level, `${command} SET`);
  }

  #obstacleAt(level: number, command: string): string | null {
    const { server, accessControl, mayAskStore } = this.#call;
    if (accessControl.isSeeding) return 'the cluster is starting. Try again';
    if (!hasLevel(this.#call, level))
      return server.level() === 0 ? UNSURE : `it needs feature level ${level}`;
    return mayAskStore ? null : `use ${command} here`;
  }

  /** Adds the commands to the call. If it returns a reply, the caller must clear them. */
  submit(login: Login): Reply | null {
    const inGroups = this.#assignments.filter(([setting]) => isInGroups(setting));
    // A node that boots looks for a change of users only in the first command of a request.
    const refusal =
      this.#checkSizes(inGroups) ?? this.#addPassword(login) ?? this.#addToGroups(login, inGroups);
    if (refusal !== null) return refusal;
    for (const assignment of this.#assignments.filter((it) => !inGroups.includes(it))) {
      const args = argumentsOf(wordsToSet(assignment));
      const refused = this.#add(login, args, assignment[0].store === 'placement');
      if (refused !== null) return refused;
    }
    return null;
  }

  /** Call it on success. The client that set the password knows it, and so stays logged in. */
  finish(login: Login): void {
    if (this.#password && login.proof === 'none') this.#call.accessControl.admitAsDefault(login);
  }

  #checkSizes(assignments: readonly Assignment[]): Reply | null {
    const stores = this.#call.server.directory.stores();
    const problem = stores && checkRequest(stores.settings, assignments.map(changeOf));
    const { quota, etcdReserve } = valuesFrom(assignments);
    if (problem === null) return quota === undefined ? null : this.#checkStored(quota);
    if (quota !== undefined) return setFailure('quota', problem.detail);
    if (etcdReserve !== undefined) return setFailure('etcd-reserve', problem.detail);
    const { quotaBytes } = this.#call.server.status();
    return setFailure(
      'maxmemory',
      `argument must be at most the cluster's quota of ${quotaBytes} bytes. Raise that first`,
    );
  }

  /** A quota may always stay or rise, even if the group is still over it. */
  #checkStored(quota: number): Reply | null {
    const { server } = this.#call;
    const stored = Math.max(0, ...server.status().sizes().groupBytes);
    if (quota >= Math.min(stored, server.directory.stores()?.settings.quotaBytes ?? 0)) return null;
    return setFailure(
      'quota',
      `${stored} bytes are stored, so writes would be refused. kv config set --force sets it anyway`,
    );
  }

  #addPassword(login: Login): Reply | null {
    if (this.#password === null) return null;
    const rules = this.#password === '' ? ['nopass'] : ['resetpass', `>${this.#password}`];
    return this.#add(
      login,
      Arguments.of(['ACL', 'SETUSER', DEFAULT_USER, ...rules].map(latin1Bytes)),
      true,
    );
  }

  #addToGroups(login: Login, assignments: readonly Assignment[]): Reply | null {
    if (assignments.length === 0) return null;
    const command = assignments.every(([it]) => isOfEviction(it)) ? 'EVICTION' : 'SETTINGS';
    const pairs = assignments.flatMap(([{ name }, value]) => [name, plainText(value)]);
    const isGuarded = !assignments.every(([it]) => isOfEviction(it) || OF_REDIS.includes(it.name));
    return this.#add(login, argumentsOf([command, 'SET', ...pairs]), isGuarded);
  }

  /** A guarded command needs its own right too: CONFIG SET alone must not change users or durability. */
  #add(login: Login, args: Arguments, isGuarded: boolean): Reply | null {
    const { accessControl } = this.#call;
    const command = storeCommand(args)!;
    const words = isGuarded
      ? (accessControl.check(login, command, args, 0) ??
        accessControl.prepareChange(login, command, args))
      : args;
    if (words === 'wait') return WAIT;
    if (!(words instanceof Arguments)) return refuse(this.#call, words);
    add(this.#call, words);
    return null;
  }
}

export const setFailure = (name: string, cause: string): Reply =>
  error(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${cause}`);
