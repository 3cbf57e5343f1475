/**
 * Judges one leg of a move: from the first copy until the old site follows the new one. It keeps its own
 * record of the acknowledged writes, and looks at the stores after every FOLLOW command.
 *
 * - one-writer: once a cut-over has opened a group, no group of another cluster takes writes.
 * - moved-writes: a group that a cut-over opens has every acknowledged write, and stays open. The old
 *   site follows only if each of its writes has reached the standby or has been saved.
 * - standby-prefix: a standby has exactly the source's writes up to its stored position.
 * - fencing-tokens: the tokens of a lock rise, and a promoted cluster has none of the source's leases.
 *
 * A source that is put back has lost writes by itself. The checks then count those of its new history. If
 * that happens after a cut-over has claimed the seals, no tool can know, and going back must save them.
 */
import { assert } from '../../src/base/assert.ts';
import type { Revisions } from '../../src/core/switch-over/history.ts';
import { marksIn } from '../../src/core/switch-over/marks.ts';
import { isLock, type Site, type Words } from './site.ts';
import { type Value, type Version, Versions } from './versions.ts';

export interface Cast {
  readonly source: Site;
  readonly standbys: readonly Site[];
  readonly keys: readonly string[];
  /** The latest token of each lock. It outlasts a leg. */
  readonly tokens: Map<string, number>;
}

export class Oracle {
  /** The standby that has opened a group. */
  successor: Site | null = null;
  /** A promotion has sent a command. */
  hasPromotionBegun = false;
  /** Whether the source was ever lost, or an operator has forced a promotion. */
  mayPromote = false;
  /** Whether a cut-over or going back has claimed a seal of the source. */
  hasClaim = false;
  /** Whether the source was put back while a claim held its seals, or after a standby had opened. */
  isSplit = false;
  wasStandbySetBack = false;
  readonly versions: Versions;
  readonly #cast: Cast;
  /** What the successor's open groups must hold. */
  readonly #moved = new Map<string, Value>();
  readonly #openGroups = new Set<number>();
  #isCutOver = false;
  /** The source's writes that a standby has opened with, or that going back has saved. */
  readonly #kept = new Set<Version>();

  constructor(cast: Cast) {
    this.#cast = cast;
    const { source, standbys, keys } = cast;
    this.versions = new Versions(source, keys);
    for (const site of [source, ...standbys]) {
      site.onApplied = (group, words) => {
        if (words[0] === 'FOLLOW') this.#applied(site, group, words);
      };
    }
  }

  keysIn(site: Site, group: number): string[] {
    return this.#cast.keys.filter((key) => site.groupOf(key) === group);
  }

  /** Call it before the source is put back. It will give out tokens a second time. */
  settingBack(): void {
    const { source, tokens } = this.#cast;
    const records = source.groups.map((group) => source.recordOf(group));
    const isClaimed = records.some(({ phase, count }) => phase === 'sealed' && count > 0);
    this.isSplit ||= isClaimed || this.successor !== null;
    this.#isCutOver = false;
    tokens.clear();
  }

  acknowledged(site: Site, key: string, value: Value): void {
    const { source, tokens } = this.#cast;
    if (site === source) {
      assert(!this.#isCutOver, 'one-writer', `the source has taken ${key} after the cut-over`);
      this.versions.add(key, value);
    } else {
      const isOpened = site === this.successor && this.#moved.has(key);
      assert(isOpened, 'one-writer', `a standby has taken ${key}`);
      this.#moved.set(key, value);
    }
    if (!isLock(key) || value === null) return;
    const [token, latest] = [Number(value), tokens.get(key) ?? 0];
    // A source that returns after a promotion gives out low tokens. That is how they fence it off.
    const isDeposed = site === source && this.successor !== null;
    // The two clusters count their revisions apart once both take writes without a promotion.
    const isExcused = isDeposed || this.isSplit;
    assert(isExcused || token > latest, 'fencing-tokens', `${key} got ${token} after ${latest}`);
    if (this.isSplit) tokens.delete(key);
    else tokens.set(key, Math.max(token, latest));
  }

  /** Going back has saved the keys of `site` that are newer than these revisions, by group. */
  saved(site: Site, shared: readonly Revisions[]): void {
    if (site !== this.#cast.source) return;
    for (const key of this.#cast.keys) {
      const version = this.versions.latest(key);
      if (version.revision > shared[site.groupOf(key)]!.revision) this.#kept.add(version);
    }
  }

  /** A cut-over or a promotion has reported success. */
  reportedOpen(site: Site): void {
    const isOpen = site === this.successor && this.#openGroups.size === site.groups.length;
    assert(isOpen, 'moved-writes', 'a tool reports success, but a group has not opened');
  }

  finish(): void {
    for (const key of this.#cast.keys) {
      const isKept = this.successor!.heldAt(key) === this.#moved.get(key);
      assert(isKept, 'moved-writes', `${key} has changed after its group opened`);
    }
  }

  #applied(site: Site, group: number, [, verb]: Words): void {
    const { source } = this.#cast;
    const { phase, attempt } = site.recordOf(group);
    if (site === source) {
      this.hasClaim ||= verb === 'CLAIM';
      for (const key of phase === 'following' ? this.keysIn(site, group) : []) {
        const version = this.versions.latest(key);
        const isKept = version.value === null || this.#kept.has(version);
        assert(isKept, 'moved-writes', `the old site has an unsaved write of ${key}`);
      }
    } else if (site === this.successor && this.#openGroups.has(group)) {
      assert(phase === 'ended', 'moved-writes', `${verb} has closed group ${group} again`);
    } else {
      const isPromoting = attempt.startsWith('promotion_');
      this.hasPromotionBegun ||= isPromoting;
      assert(
        !isPromoting || this.mayPromote,
        'one-writer',
        'a promotion runs beside a living source',
      );
      if (phase === 'ended') this.#opened(site, group, verb === 'END');
      if (verb === 'APPLY' || phase === 'ended') this.#checkPrefix(site, group, isPromoting);
    }
    const isShared = this.#isCutOver && source.writableGroups.length > 0;
    assert(!isShared, 'one-writer', `both clusters take writes after ${verb} of group ${group}`);
  }

  #opened(site: Site, group: number, isCutOver: boolean): void {
    this.successor ??= site;
    assert(site === this.successor, 'one-writer', 'two standbys take writes');
    this.#openGroups.add(group);
    this.#isCutOver ||= isCutOver && !this.isSplit;
    const marks = marksIn(site.recordOf(group).position);
    for (const key of this.keysIn(site, group)) {
      const [held, latest] = [site.heldAt(key), this.versions.latest(key).value];
      this.#moved.set(key, held);
      const hash = marks.get(`${this.#cast.source.groupOf(key)}`)?.facts?.hash;
      if (hash !== undefined) this.#kept.add(this.versions.inState(key, hash));
      if (this.isSplit) continue;
      if (this.#isCutOver)
        assert(held === latest, 'moved-writes', `${key} is ${held}, not ${latest}`);
      else assert(!isLock(key) || held === null, 'fencing-tokens', `${key} outlives a promotion`);
    }
  }

  #checkPrefix(site: Site, group: number, isPromoting: boolean): void {
    const marks = marksIn(site.recordOf(group).position);
    for (const key of this.keysIn(site, group)) {
      const mark = marks.get(`${this.#cast.source.groupOf(key)}`);
      if (mark === undefined || (isLock(key) && isPromoting)) continue;
      const [held, due] = [site.heldAt(key), this.versions.inState(key, mark.facts!.hash!).value];
      assert(held === due, 'standby-prefix', `${key} is ${held}, but was ${due} at ${mark.offset}`);
    }
  }
}
