/** Reads a live Redis, and tells what a move would bring along and what it would not. */

import { EXIT } from '../../base/exit.ts';
import { sumOf } from '../../base/lists.ts';
import { addressText } from '../../client/address.ts';
import { codeOf } from '../../client/refusals.ts';
import { TYPES_IN_REDIS, typeName } from '../../core/apply/data-types.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { UNPINNED_BYTES } from '../../core/engine/table/pinned.ts';
import type { SourcePart } from '../../core/features/gap.ts';
import { SEARCH_DECLARATIONS } from '../../core/features/search/holding.ts';
import {
  declarationText,
  fitsRing,
  isIndex,
  SPANS_GROUPS,
} from '../../core/features/search/public.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { COMMANDS } from '../../core/protocol/resp/table.ts';
import { dataGroupCount, keyRing, type Ring } from '../../core/router/ring.ts';
import { parseSetting, type Setting } from '../../core/setting-table.ts';
import { DATABASES, KEY_OVERHEAD_BYTES } from '../../core/types.ts';
import { countText, sizeText } from '../../terminal/progress.ts';
import { escapeControls, printable } from '../../terminal/quoting.ts';
import type { Account } from '../account.ts';
import { EVICTS_AT_QUOTA, limitsForRedis, SETTINGS_OF_REDIS } from '../carried-settings.ts';
import { TransferFailure } from '../failure.ts';
import { isModuleType, SKIP_ADVICE } from '../follow/module-data.ts';
import { groupFor } from '../follow/search-commands.ts';
import { partOfType } from '../listed-gaps.ts';
import { KeyChanged } from '../pages.ts';
import { type Part, whyAltered, whyTooLarge } from '../parts.ts';
import { adviseQuota, heldBytesOf, type KnownQuota, roomAfter } from '../quota-advice.ts';
import { type Batch, CHANGED } from '../reader.ts';
import { lackOf, type Room } from '../safety/room.ts';
import { sendingTo, whyInvalid } from '../search-indexes.ts';
import { isStockUser, listedUserOf } from './acl-rules.ts';
import { indexBytesOf, indexesOfRedis } from './index-definitions.ts';
import type { RedisOrigin } from './origin.ts';
import { QuotaEstimate } from './quota-estimate.ts';
import { psyncRefusalOf } from './replica-link.ts';
import type { Source } from './source.ts';
import { type Info, infoIn } from './survey.ts';

const MIB = 1024 * 1024;
const BACKLOG_BYTES_WANTED = 64 * MIB;
const OURS = new Set(COMMANDS.flatMap(({ name }) => [name, name.split('|')[0]!]));
/** Only operators, other servers and the import itself send these commands. */
const OF_OPERATORS =
  /^(p?sync|replconf|replicaof|slaveof|failover|(bg|last)?save|bgrewriteaof|debug|shutdown|migrate|_ft\..*|ft\.(_.*|aliaslist|config|explain|syndump)|.*\|help|(cluster|module|config|memory|latency|acl)(\|.*)?)$/;
/** The modules that are built into Redis and Valkey, or whose keys and commands a cluster has. */
const BUILT_IN_MODULES = ['lua', 'vectorset', ...TYPES_IN_REDIS.flatMap(({ modules }) => modules)];

export class RedisCheck {
  /** Keys, modules and commands that would not work after a move. */
  obstacles = 0;
  readonly #origin: RedisOrigin;
  readonly #account: Account;
  readonly #types = new Map<string, { keys: number; bytes: number }>();
  /** The report's lines, by topic. The masters of a Redis Cluster mostly say the same. */
  readonly #lines = new Map<string, Set<string>>();
  /** What each search index would count, by its name. Every master of a Redis Cluster lists them all. */
  readonly #indexBytes = new Map<string, number>();
  #expiring = 0;
  /** The least that the keys need in memory: their names, and the values that are too small to move to disk. */
  #pinnedBytes = 0;
  #whyNoMasters: string | null = null;
  /** The summed maxmemory of the masters, and the policy of the first that evicts. A cluster has one limit for all keys. */
  readonly #cache = { bytes: 0, policy: '' };

  readonly #target: KnownQuota;
  readonly #ring: Ring;
  /** What the keys would count in each group of the target. */
  readonly #groupBytes: number[];

  constructor(origin: RedisOrigin, target: KnownQuota, account: Account) {
    this.#target = target;
    this.#ring = stateOf(target)?.ring ?? keyRing(1);
    this.#groupBytes = Array.from({ length: this.#ring.groups }, () => 0);
    this.#origin = origin;
    this.#account = account;
  }

  async run(): Promise<void> {
    const origin = this.#origin;
    // Without the right to INFO, the check still tells about the server in the URL.
    const masters = await origin.masters().catch(async (error) => {
      if (!(error instanceof TransferFailure) || error.exit === EXIT.UNAVAILABLE) throw error;
      this.#whyNoMasters = error.message;
      return [{ address: await origin.entry(), isInCluster: false }];
    });
    // The keys of an open slot may refuse to be read.
    if (masters[0]!.isInCluster) await this.#checkSlots();
    for (const { address } of masters) {
      const source = origin.connect(address);
      await this.#checkMaster(source).finally(() => source.close());
    }
    if (origin.isReplica) {
      const replica = addressText(origin.access.url.address);
      this.#add('follow', `${replica} is a replica; it sends the snapshot while it is in sync`);
    }
    this.#summarize();
    this.#checkTarget();
    for (const [topic, lines] of this.#lines) {
      for (const line of lines)
        this.#account.progress.print(`${topic.padEnd(10)}${escapeControls(line)}`);
    }
  }

  /** `gap` is the part that a move would lack, or true for an obstacle that no flag accepts. */
  #add(topic: string, line: string, gap: SourcePart | true | null = null): void {
    const lines = this.#lines.get(topic) ?? new Set();
    if (gap !== null && !lines.has(line)) this.#countObstacle(gap);
    this.#lines.set(topic, lines.add(line));
  }

  #countObstacle(gap: SourcePart | true): void {
    const account = this.#account;
    if (gap !== true) account.miss({ part: gap, text: null });
    if (gap === true || !account.allows(gap)) this.obstacles++;
  }

  async #checkSlots(): Promise<void> {
    await this.#origin.settledMasters().catch((error) => {
      if (!(error instanceof TransferFailure) || error.exit !== EXIT.NOT_AUTHORISED) throw error;
      this.#add('unknown', `whether slots are moving: ${error.message}`, 'masters');
    });
  }

  async #checkMaster(source: Source): Promise<void> {
    const { first, others, knowsOthers, isInCluster } = await source.open(
      this.#origin.access.password,
    );
    if (this.#whyNoMasters !== null)
      this.#add(
        'unknown',
        `other masters: ${this.#whyNoMasters}`,
        isInCluster === false ? null : 'masters',
      );
    if (!knowsOthers)
      this.#add('unknown', 'other databases: Redis refused INFO and SELECT', 'databases');
    await source.select(0);
    const info = infoIn((await source.send([['INFO', 'everything']]))[0]!);
    const version = info.has('valkey_version')
      ? `Valkey ${info.get('valkey_version')}`
      : `version ${info.get('redis_version') ?? 'unknown'}`;
    this.#add('server', `${source.name}, ${version}`);
    this.#lines.getOrInsert('moves', new Set());
    await this.#checkLibraries(source, info);
    await this.#checkUse(source, info);
    // The quota comes before the settings, because maxmemory must fit into it.
    this.#lines.getOrInsert('quota', new Set());
    await this.#checkSettings(source);
    const refusal = await psyncRefusalOf(source);
    this.#add('follow', refusal?.message ?? 'Redis offers PSYNC, which --follow needs');
    for (const { index, keys } of [first, ...others]) {
      if (index >= DATABASES) {
        this.#add(
          'stays',
          `${countText(keys, 'key')} of database ${index}; the last here is 15`,
          'databases',
        );
      } else if (keys > 0) await this.#checkKeys(source, index, keys);
    }
  }

  async #checkLibraries(source: Source, info: Info): Promise<void> {
    const [libraries, modules] = await source.send([
      ['FUNCTION', 'LIST'],
      ['MODULE', 'LIST'],
    ]);
    for (const name of libraries!.items.map(nameIn))
      this.#add('moves', `the library ${name}, with --follow or in an RDB file`);
    const hasListedIndexes = await this.#checkSearchIndexes(source);
    for (const name of modules!.items.map(nameIn)) {
      if (name === 'search' && hasListedIndexes) continue;
      if (!BUILT_IN_MODULES.includes(name)) this.#checkModule(name, info);
    }
    // A Redis before 7.0 has no functions.
    if (codeOf(libraries!) === 'FORBIDDEN')
      this.#add('unknown', 'libraries of functions: Redis refused FUNCTION LIST');
    if (modules!.kind === '-') this.#add('unknown', 'modules: Redis refused MODULE LIST');
  }

  /** Returns whether Redis has listed an index. */
  async #checkSearchIndexes(source: Source): Promise<boolean> {
    const { declarations, gaps } = await indexesOfRedis(sendingTo(source));
    for (const it of declarations) {
      const fault = whyInvalid(it) ?? (fitsRing(this.#ring, it) ? null : SPANS_GROUPS);
      if (fault === null)
        this.#add('moves', `${declarationText(it, printable)}, but not in an RDB file`);
      else this.#add('stays', `${declarationText(it, printable)}: ${fault}`, SEARCH_DECLARATIONS);
      if (fault !== null || !isIndex(it) || this.#indexBytes.has(it[1]!)) continue;
      const bytes = await indexBytesOf(sendingTo(source), it);
      this.#indexBytes.set(it[1]!, bytes);
      this.#groupBytes[groupFor(this.#ring, it)]! += bytes;
    }
    for (const gap of gaps) this.#add('stays', gap, SEARCH_DECLARATIONS);
    return declarations.length > 0;
  }

  /** A module's keys and the calls of its commands are obstacles of their own. */
  #checkModule(name: string, info: Info): void {
    const indexes = Number(info.get(`${name}_number_of_indexes`) ?? 0);
    if (indexes > 0) {
      this.#add(
        'stays',
        `the module ${name}, with ${countText(indexes, 'index', 'indexes')}`,
        'module data',
      );
    } else if (info.size === 0) this.#add('stays', `the module ${name}`, 'module data');
    else
      this.#add(
        'stays',
        `the module ${name}; that matters only if its keys or commands are listed`,
      );
  }

  async #checkUse(source: Source, info: Info): Promise<void> {
    for (const [field, value] of info) {
      const name = /^cmdstat_(.*)/.exec(field)?.[1]?.toLowerCase();
      const calls = Number(/^calls=(\d+)/.exec(value)?.[1]);
      if (name === undefined || calls === 0 || OURS.has(name) || OF_OPERATORS.test(name)) continue;
      const command = name.toUpperCase().replace('|', ' ');
      this.#add('stays', `the command ${command}, with ${countText(calls, 'call')}`, true);
    }
    if (info.size === 0) this.#add('unknown', 'the commands in use: Redis refused INFO');
    if (Number(info.get('number_of_cached_scripts')) > 0) {
      this.#add('stays', 'loaded scripts; clients load them again after NOSCRIPT');
    }
    const [users] = await source.send([['ACL', 'LIST']]);
    if (users!.kind === '-') this.#add('unknown', 'users: Redis refused ACL LIST');
    for (const user of users!.items.map((item) => listedUserOf(textOf(item)!))) {
      for (const refused of user.refused)
        this.#add('refused', `of the user ${user.name}, ${refused}`);
      if (isStockUser(user)) continue;
      this.#add('stays', `the user ${user.name}; create it with \`kv user\` or ACL SETUSER`);
    }
  }

  async #checkSettings(source: Source): Promise<void> {
    const names = ['maxmemory', 'repl-backlog-size', ...SETTINGS_OF_REDIS.keys()];
    const replies = await source.send(names.map((name) => ['CONFIG', 'GET', name]));
    if (replies[0]!.kind === '-') return this.#add('unknown', 'settings: Redis refused CONFIG GET');
    const [memory, backlog, ...values] = replies.map(({ items }) => items[1] && textOf(items[1]));
    this.#cache.bytes += Number(memory ?? 0);
    for (const [at, [option, setting]] of [...SETTINGS_OF_REDIS].entries()) {
      const text = values[at];
      if (text) this.#checkSetting(option, setting, text);
    }
    if (Number(backlog) < BACKLOG_BYTES_WANTED) {
      const risk = 'if more is written while the link is down, --follow copies everything again';
      this.#add(
        'follow',
        `raise Redis' repl-backlog-size from ${sizeText(Number(backlog))}: ${risk}`,
      );
    }
  }

  #checkSetting(option: string, setting: Setting, text: string): void {
    const value = parseSetting(setting, text, 'redis');
    if (value === setting.usual) return;
    if (value === null) {
      this.#add(
        'refused',
        `the setting ${option} ${text}: ${setting.name} is ${setting.kind.help}`,
      );
    } else if (setting.key === 'maxmemoryPolicy') this.#cache.policy ||= text;
    else this.#add('settings', `CONFIG SET ${setting.name} ${text}`);
  }

  async #checkKeys(source: Source, database: number, total: number): Promise<void> {
    await source.select(database);
    const reader = source.reader({ note: (text) => this.#add('unknown', text, 'keys') });
    let done = 0;
    for await (const batch of reader.batches(latin1Bytes('*'))) {
      await this.#checkBatch(batch, database);
      for (const { key } of batch.large) {
        const expiry = await reader.expiryOf(key);
        if (expiry !== null && expiry !== 'gone') this.#expiring++;
      }
      done += batch.items.length + batch.large.length + batch.skipped.length;
      this.#account.progress.show(`reading database ${database}`, done, total);
    }
  }

  async #checkBatch({ items, large, skipped }: Batch, database: number): Promise<void> {
    const left = skipped.filter(({ reason }) => reason !== CHANGED);
    for (const { key, parts, expiry } of items) {
      const reason = whyAltered(parts[0]!);
      if (reason !== null) left.push({ key, type: parts[0]!.type, reason });
      const estimate = new QuotaEstimate();
      for (const part of parts) estimate.add(part);
      this.#count(key, isSketch(parts[0]!) ? 'HyperLogLog' : parts[0]!.type, estimate);
      if (expiry !== null) this.#expiring++;
    }
    for (const { key, type, parts } of large) {
      const estimate = new QuotaEstimate();
      let reason: string | null = null;
      try {
        for await (const part of parts) {
          estimate.add(part);
          reason ??= whyTooLarge(key, part);
        }
      } catch (error) {
        if (!(error instanceof KeyChanged)) throw error;
      }
      if (reason === null) this.#count(key, type, estimate);
      else left.push({ key, type, reason });
    }
    // Any number of keys may stay behind, so their lines are printed at once and not kept.
    for (const { key, type, reason } of left) {
      const place = database === 0 ? '' : ` in database ${database}`;
      this.#account.progress.print(
        `${'stays'.padEnd(10)}the ${typeName(type)} ${printable(key.subarray(0, 256))}${place}: ${reason}`,
      );
      this.#countObstacle(partOfType(type));
      if (isModuleType(type)) this.#add('follow', SKIP_ADVICE);
    }
  }

  #count(key: Uint8Array, type: string, value: QuotaEstimate): void {
    const { keys, bytes } = this.#types.get(type) ?? { keys: 0, bytes: 0 };
    const added = KEY_OVERHEAD_BYTES + key.length + value.bytes;
    this.#pinnedBytes += added - UNPINNED_BYTES - value.movableBytes;
    this.#types.set(type, { keys: keys + 1, bytes: bytes + added });
    this.#groupBytes[this.#ring.ownerOf(key, 0, key.length)]! += added;
  }

  #adviseEviction(maxmemory: number): void {
    const { bytes, policy } = this.#cache;
    const changes = [
      ...(maxmemory > 0 ? [`maxmemory ${maxmemory}`] : []),
      ...(policy === '' ? [] : [`maxmemory-policy ${policy}`]),
    ];
    if (changes.length > 0) this.#add('settings', `CONFIG SET ${changes.join(' ')}`);
    if (maxmemory === 0 && policy !== '') this.#add('quota', EVICTS_AT_QUOTA);
    if (bytes > 0 && maxmemory > bytes) {
      this.#add('quota', `Redis' maxmemory of ${sizeText(bytes)} is too tight for its keys here`);
    }
  }

  /** Names what the start of following or the cut-over would refuse in the target as it is now. */
  #checkTarget(): void {
    const state = stateOf(this.#target);
    if (state === undefined) return;
    const { info, isFollowing } = state;
    const lack = lackOf({ name: 'the cluster' }, this.#roomAfter());
    if (lack !== null) this.#add('refused', lack, true);
    if (!isFollowing && [...info.keys()].some((name) => /^db\d+$/.test(name)))
      this.#add('follow', 'the cluster holds keys already, so --follow would be refused');
  }

  /** The target's room once it has the keys. A cache leaves queues alone. */
  #roomAfter(): Room {
    const all = sumOf(this.#groupBytes, (it) => it) || 1;
    const cached = [...this.#types].filter(([type]) => !/^(list|zset|stream)$/.test(type));
    const cache = sumOf(cached, ([, { bytes }]) => bytes) / all;
    return roomAfter(this.#target, this.#groupBytes, { memory: this.#pinnedBytes / all, cache });
  }

  #summarize(): void {
    const target = this.#target;
    const types = [...this.#types].sort(([, left], [, right]) => right.bytes - left.bytes);
    for (const [type, { keys, bytes }] of types) {
      this.#add(
        'moves',
        `${countText(keys, 'key')} of the type ${typeName(type)}, ${sizeText(bytes)}`,
      );
    }
    if (this.#expiring > 0) this.#add('moves', `the expiry of ${countText(this.#expiring, 'key')}`);
    const indexBytes = this.#indexBytes.values().reduce((sum, it) => sum + it, 0);
    if (indexBytes > 0) this.#add('moves', `search indexes of about ${sizeText(indexBytes)}`);
    const bytes = types.reduce((sum, [, type]) => sum + type.bytes, indexBytes);
    // The fullest group decides, because all have the same quota and, but for the home group, the same share.
    const groups = dataGroupCount(this.#ring.groups);
    const own = Number(stateOf(target)?.info.get('maxmemory') ?? 0);
    const quotas = this.#roomAfter()?.filter(({ name }) => name === 'quota') ?? [];
    const needs = quotas.map(({ usedBytes, isHome }) => usedBytes * (isHome ? 1 : groups));
    const shared = groups === 1 ? bytes : Math.max(bytes, ...needs);
    const held = groups === 1 ? heldBytesOf(target) : 0;
    const { maxmemory, quota } = limitsForRedis(this.#cache.bytes || own, shared, held);
    const keyBytes = limitsForRedis(0, groups * Math.max(...this.#groupBytes)).quota;
    const need = { keyBytes, limitBytes: quota, isOneGroup: false };
    const { text } = adviseQuota(need, target);
    const grown = maxmemory > bytes ? `, and may grow to ${sizeText(maxmemory)}` : '';
    this.#add('quota', `the keys need about ${sizeText(bytes)}${grown}; ${text}`);
    if (typeof target === 'string') this.#add('unknown', target);
    this.#adviseEviction(maxmemory);
    this.#add(
      'memory',
      'keys and small values stay in memory, and larger values may move to disk (docs/operate/sizing.md#memory)',
    );
  }
}

const stateOf = (target: KnownQuota) => (typeof target === 'string' ? undefined : target?.state);

/** A library or a module is a list of names and values, and its own name comes first. */
const nameIn = ({ items }: RespReply): string => textOf(items[1]!)!;

const isSketch = (part: Part): boolean =>
  part.type === 'string' && 'value' in part && latin1(part.value.subarray(0, 4)) === 'HYLL';
