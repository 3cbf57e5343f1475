/**
 * In a cluster of one group: counts the requests that several groups would refuse, mostly with CROSSSLOT.
 *
 * 1. It compares tags, not groups. Keys with different tags are together only by chance. With spread
 *    prefixes, all keys of the home group count as one tag.
 * 2. It sees the requests of this node's clients, and the commands of the scripts that it answers for.
 * 3. Its callers test `isOn` first, so it costs nothing while it is off. It turns itself off.
 */

import { type Arguments, latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { COMMAND, type Command, hasFlag, someKey } from '../../core/commands/row.ts';
import type { ScriptObserver } from '../../core/features/scripts/public.ts';
import { indexNameIn, searchOf } from '../../core/features/search/public.ts';
import type {
  Crossing,
  CrossingCounter,
  CrossingRules,
} from '../../core/protocol/resp/crossings.ts';
import { keyRing, type Ring } from '../../core/router/ring.ts';
import { isTransaction } from '../../core/types.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { NO_OWNER } from '../requests/summary.ts';
import { Candidates, Combination } from './candidates.ts';
import { mustStayTogether } from './planner.ts';
import type { SpreadingView } from './view.ts';

/** Any split ring makes a summary list the keys. */
const SOME_GROUP_COUNT = 3;
const KINDS_MAX = 100;
const KEY_BYTES_SHOWN = 128;
const SCRIPT_KEYS_AT = 3;
/** It is never spread, and a script without keys runs in its group. */
const EMPTY_KEY = new Uint8Array(0);

/** The first key, and the first with another tag. */
class Tags {
  readonly keys: string[] = [];
  #point: string | null = null;

  add(ring: Ring, key: Uint8Array): void {
    if (this.keys.length < 2)
      this.#add(pointOf(ring, key), latin1(key.subarray(0, KEY_BYTES_SHOWN)));
  }

  addAll(other: Tags): void {
    if (other.keys.length > 0) this.#add(other.#point!, other.keys[0]!);
    if (this.keys.length < other.keys.length) this.keys.push(other.keys[1]!);
  }

  #add(point: string, shown: string): void {
    if (point !== this.#point && this.keys.length < 2) this.keys.push(shown);
    this.#point ??= point;
  }
}

function pointOf(ring: Ring, key: Uint8Array): string {
  const { high, low } = ring.pointOf(key);
  return `${high} ${low}`;
}

/** Null: the name has no tag, and the ring has no home group. */
const groupOfIndex = (ring: Ring, name: Uint8Array): number | null =>
  ring.groupOfPrefix(name) ?? ring.homeGroup;

export class Crossings implements CrossingCounter, ScriptObserver {
  isOn = false;
  requests = 0;
  unlisted = 0;
  /** By command and by the shapes of its keys. */
  readonly kinds = new Map<string, Crossing>();
  readonly #node: () => SpreadingView;
  #ring: Ring | null = null;
  #until = 0;
  /** What the running script has used: keys, and a command or flag that needs all keys. */
  #used = new Tags();
  #spanning: string | null = null;
  /** Both are null if the check has no candidates. The second is that of the running script. */
  #candidates: Candidates | null = null;
  #combination: Combination | null = null;

  constructor(node: () => SpreadingView) {
    this.#node = node;
  }

  get combined(): readonly string[] | null {
    return this.#candidates?.combined ?? null;
  }

  start(forMs: number, rules: CrossingRules): boolean {
    const { ring, now } = this.#node();
    if (ring === null || ring.isSplit) return false;
    const tagPatterns = rules.tagPatterns ?? ring.tagPatterns;
    const spreadPrefixes = rules.spreadPrefixes ?? ring.spreadPrefixes;
    this.#ring = keyRing(SOME_GROUP_COUNT, { tagPatterns, spreadPrefixes });
    this.#candidates =
      rules.candidates.length === 0
        ? null
        : new Candidates(rules.candidates, keyRing(SOME_GROUP_COUNT, { tagPatterns }));
    this.#combination = this.#newCombination();
    [this.isOn, this.#until, this.requests, this.unlisted] = [forMs > 0, now + forMs, 0, 0];
    [this.#used, this.#spanning] = [new Tags(), null];
    this.kinds.clear();
    if (this.isOn) this.#noteIndexes(this.#ring);
    return true;
  }

  /** A search index needs all its keys in its own group, although no request names them together. */
  #noteIndexes(ring: Ring): void {
    const [group] = this.#node().groups;
    const indexes = group === undefined ? [] : searchOf(group.store).catalog.indexes;
    for (const { name, prefixes } of indexes) {
      const combination = this.#newCombination();
      for (const prefix of prefixes) combination?.addPrefix(latin1Bytes(prefix));
      this.#candidates?.note(combination!);
      const group = groupOfIndex(ring, latin1Bytes(name));
      const outside = prefixes.find(
        (prefix) =>
          (prefix === '' ? ring.homeGroup : ring.groupOfPrefix(latin1Bytes(prefix))) !== group,
      );
      if (group !== null && outside === undefined) continue;
      this.requests++;
      const shown = [name, outside ?? prefixes[0]!].map((it) => it.slice(0, KEY_BYTES_SHOWN));
      this.#count('ft.create', shown);
    }
  }

  /** It decides as the planner does. A blocking pop may wait for keys of several groups. */
  noteRequest(
    request: RoutedRequest,
    { isExec, isPop }: { isExec: boolean; isPop: boolean },
  ): void {
    if (!this.#staysOn()) return;
    this.requests++;
    const summary = this.#node().summary.read(request, this.#ring);
    const { flags, keys, spanning, commands, owner, caching, ofOneGroup } = summary;
    const isForAll = owner === NO_OWNER && caching === commands;
    if (isPop || isForAll || (flags & (COMMAND.CATALOG | COMMAND.RESTORES)) !== 0) return;
    if (ofOneGroup === null && !mustStayTogether(summary, request.operation, isExec)) return;
    const [tags, combination] = [new Tags(), this.#newCombination()];
    for (let word = 0; word < keys.count; word++) {
      const at = keys.at[word]!;
      const key = request.source.subarray(at, at + keys.bytes[word]!);
      tags.add(this.#ring!, key);
      combination?.addKey(key);
    }
    for (const prefix of summary.prefixes) combination?.addPrefix(prefix);
    this.#candidates?.note(combination!);
    if (ofOneGroup !== null) {
      this.#count(ofOneGroup.name, []);
      return;
    }
    if (spanning === 0 && tags.keys.length < 2) return;
    const isLone = !isTransaction(request.operation) && commands === 1;
    const name = isExec ? 'exec' : isLone ? summary.command!.name : 'transaction';
    this.#count(name, tags.keys.length < 2 ? [] : tags.keys);
  }

  noteScriptCommand(command: Command<unknown>, args: Arguments): void {
    const isWide = hasFlag(command, COMMAND.SPANS_KEYS) || command.needsOneGroup?.(args);
    const ring = this.#ring!;
    const prefixes = command.keyPrefixes?.(args) ?? [];
    for (const prefix of prefixes) this.#combination?.addPrefix(prefix);
    const readsAtHome =
      prefixes.length > 0 && prefixes.every((it) => ring.groupOfPrefix(it) === ring.homeGroup);
    const searchesAtHome =
      command.split === 'by-index' &&
      groupOfIndex(ring, indexNameIn(command, args)) === ring.homeGroup;
    if (readsAtHome || searchesAtHome) this.#needHome(command.name);
    else if (isWide) this.#spanning ??= command.name;
    someKey(command, args, (_, word) => {
      this.#used.add(ring, args.view(word));
      this.#combination?.addKey(args.view(word));
      return false;
    });
  }

  noteNoCluster(): void {
    this.#needHome('no-cluster');
  }

  /** The running script does something that only the home group allows. */
  #needHome(name: string): void {
    this.#combination?.addKey(EMPTY_KEY);
    if (this.#ring!.homeGroup === null) this.#spanning ??= name;
    else this.#used.add(this.#ring!, EMPTY_KEY);
  }

  #newCombination(): Combination | null {
    return this.#candidates === null ? null : new Combination(this.#candidates);
  }

  /** `args` are the script's own words. One that names no key runs in the group of the empty key. */
  endScript(args: Arguments, isOwn: boolean): void {
    const [used, spanning, combination] = [this.#used, this.#spanning, this.#combination];
    [this.#used, this.#spanning, this.#combination] = [new Tags(), null, this.#newCombination()];
    if (!this.#staysOn() || !isOwn) return;
    const tags = new Tags();
    const end = Math.min(args.count, SCRIPT_KEYS_AT + (args.integer(2) ?? 0));
    for (let word = SCRIPT_KEYS_AT; word < end; word++) {
      tags.add(this.#ring!, args.view(word));
      combination?.addKey(args.view(word));
    }
    if (tags.keys.length === 0) combination?.addKey(EMPTY_KEY);
    this.#candidates?.note(combination!);
    // The request itself was counted.
    if (tags.keys.length > 1) return;
    if (tags.keys.length === 0) tags.add(this.#ring!, EMPTY_KEY);
    tags.addAll(used);
    if (spanning !== null) this.#count(`${spanning} in a script`, []);
    else if (tags.keys.length > 1) this.#count('script', tags.keys);
  }

  #staysOn(): boolean {
    this.isOn = this.#node().now < this.#until;
    return this.isOn;
  }

  #count(command: string, keys: readonly string[]): void {
    const shapes = keys.map((key) => key.replace(/[0-9a-f-]*[0-9][0-9a-f-]*/gi, '0'));
    const name = JSON.stringify([command, shapes]);
    const known = this.kinds.get(name);
    if (known !== undefined) known.count++;
    else if (this.kinds.size < KINDS_MAX) this.kinds.set(name, { name, command, keys, count: 1 });
    else this.unlisted++;
  }
}
