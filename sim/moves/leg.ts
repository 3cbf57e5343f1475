/**
 * One leg of a move: the clients of a source get to one of its standbys.
 *
 * 1. Chaos. Clients write to every cluster. Importers come and go, and operators give orders at random,
 *    without looking at each other, and some with the two clusters swapped.
 * 2. Calm. One operator must be able to end the move, with force only if a promotion has begun or the
 *    source was put back. The operator then follows the advice of the refusal.
 */
import { assert } from '../../src/base/assert.ts';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import type { Order } from '../../src/core/switch-over/state.ts';
import { hasWholeCopy } from '../../src/core/switch-over/status.ts';
import type { MoveFault } from './faults.ts';
import { Importer, LEASE_MS } from './importer.ts';
import type { Network } from './network.ts';
import { type Cast, Oracle } from './oracle.ts';
import { SetBacks } from './set-backs.ts';
import { isLock, type Site } from './site.ts';
import { outcomeText, type Pair, Tool } from './tool.ts';

const OPERATORS_MAX = 4;
/** Chaos goes on for so long after a standby has opened its first group. */
const AFTERMATH_MS = 300;
const CALM_TIMEOUT_MS = 10_000;
/** Without faults, a forced importer has replaced the copy after this time. */
const REPLACING_MS = 1_500;
const EVENTS_MAX = 100_000;

export class Leg {
  readonly #network: Network;
  readonly #cast: Cast;
  readonly #oracle: Oracle;
  readonly #pairs: readonly Pair[];
  /** For each pair. */
  readonly #importers: Importer[][];
  /** Clients and operators leave a new cluster alone until an importer has closed it. */
  readonly #known: Site[];
  readonly #hasPromotions: boolean;
  readonly #setBacks: SetBacks | null;
  #operators = 0;
  #isChaos = true;

  constructor(network: Network, cast: Cast) {
    const [oracle, { source, standbys }] = [new Oracle(cast), cast];
    this.#network = network;
    this.#cast = cast;
    this.#oracle = oracle;
    this.#pairs = standbys.map((target) => ({ network, oracle, source, target }));
    this.#importers = standbys.map(() => []);
    this.#known = [source];
    this.#hasPromotions = network.stream.permille(400) && standbys.length === 1;
    const hasSetBacks = network.stream.permille(500) && standbys.length === 1;
    this.#setBacks = hasSetBacks ? new SetBacks(this.#pairs[0]!) : null;
  }

  /** Returns the standby that has taken over. The old site is then ready to follow it. */
  run(faults: readonly MoveFault[], chaosMs: number): Site {
    const [network, oracle, { source, keys }] = [this.#network, this.#oracle, this.#cast];
    for (const key of keys) this.#write(source, key, false);
    network.enabled = faults;
    this.#chaos(chaosMs);
    network.enabled = [];
    this.#isChaos = false;
    this.#settle();
    network.tell(null, () => 'the faults have ended');
    const pair = this.#conclude();
    this.#settle();
    oracle.finish();
    for (const key of keys) {
      assert(this.#write(pair.target, key, false), 'liveness', 'the new cluster refuses a write');
    }
    network.probes.sometimes('went-back-after-promotion', oracle.hasPromotionBegun);
    this.#demand(swapped(pair), { kind: 'go-back' });
    return pair.target;
  }

  #chaos(chaosMs: number): void {
    const network = this.#network;
    const { scheduler, stream } = network;
    this.#recur(stream.pick([15, 40]), () => this.#writeSomething());
    this.#recur(stream.pick([20, 50, 120]), () => this.#operate());
    this.#recur(50, () => this.#startImporters());
    this.#recur(200, () => this.#disturb());
    if (this.#setBacks !== null) this.#recur(40, () => this.#setBacks!.act(this.#operators === 0));
    const endMs = network.nowMs + chaosMs;
    scheduler.runWhile(() => network.nowMs < endMs && this.#oracle.successor === null, EVENTS_MAX);
    scheduler.runUntil(1_000 * Math.min(endMs, network.nowMs + AFTERMATH_MS));
  }

  #recur(meanMs: number, act: () => void): void {
    this.#network.after(this.#network.stream.between(1, 2 * meanMs), () => {
      if (!this.#isChaos) return;
      act();
      this.#recur(meanMs, act);
    });
  }

  /** The first key always exists, because an importer may close a cluster that is wholly empty. */
  #writeSomething(): void {
    const [{ stream }, { keys }] = [this.#network, this.#cast];
    const key = stream.pick(keys);
    const mayRemove = key !== keys[0];
    this.#write(stream.pick(this.#known), key, stream.permille(300) && mayRemove);
  }

  #write(site: Site, key: string, isRemoval: boolean): boolean {
    const [network, group] = [this.#network, site.groupOf(key)];
    if (!site.serves(group)) return false;
    const value = `v${network.operations}`;
    const put = isLock(key) ? ['LEASE', 'GRANT', key, LEASE_MS] : ['SET', key, value];
    const replies = site.write(group, [['DEL', key], ...(isRemoval ? [] : [put])]);
    network.scheduler.note(Number(replies === null));
    if (replies === null) return false;
    network.operations++;
    const written = isRemoval ? null : isLock(key) ? textOf(replies[1]!) : value;
    network.tell(site, () => `writes ${key}: ${written}`);
    this.#oracle.acknowledged(site, key, written);
    return true;
  }

  /** A supervisor restarts a dead importer. Now and then somebody starts a second one. */
  #startImporters(): void {
    for (const [at, pair] of this.#pairs.entries()) {
      const living = this.#importers[at]!.filter(({ isAlive }) => isAlive);
      const isExtra = this.#isChaos && this.#network.stream.permille(50);
      // A forced promotion could open a standby that force has just emptied, and an importer may close that.
      const mayForce = this.#isChaos && this.#setBacks !== null && !this.#hasPromotions;
      const isForced = mayForce && this.#network.stream.permille(300);
      if (living.length === 0 || isExtra) living.push(new Importer(pair, isForced));
      this.#importers[at] = living;
      const isNew = pair.target.writableGroups.length === 0 && !this.#known.includes(pair.target);
      if (isNew) this.#known.push(pair.target);
    }
  }

  #disturb(): void {
    const [network, { source }] = [this.#network, this.#cast];
    const { stream } = network;
    if (network.strikes('election', 200)) {
      const site = stream.pick(this.#known);
      const groups = stream.permille(500) ? site.groups : [stream.pick(site.groups)];
      for (const group of groups) site.leaderless.add(group);
      network.tell(site, () => `has no leader in the groups ${groups}`);
      network.after(stream.below(200), () => site.leaderless.clear());
    }
    if (network.strikes('compaction', 500))
      for (const group of source.groups) source.compact(group);
    if (this.#hasPromotions && !source.isLost && network.strikes('disaster', 250)) {
      source.isLost = true;
      this.#oracle.mayPromote = true;
      network.tell(source, () => 'is lost');
      network.after(stream.below(600), () => {
        source.isLost = false;
        network.tell(source, () => 'returns');
      });
    }
  }

  #operate(): void {
    const [{ stream }, oracle] = [this.#network, this.#oracle];
    const pair = stream.pick(this.#pairs);
    const { source, target } = pair;
    if (this.#operators === OPERATORS_MAX || !this.#known.includes(target)) return;
    const isWhole = (): boolean => hasWholeCopy(target.groups.map((group) => target.status(group)));
    const choices: [weight: number, pair: Pair, order: Order][] = [
      [10, pair, { kind: 'cut-over', cluster: source.id }],
      [source.isOpen ? 1 : 10, pair, { kind: 'reopen', cluster: source.id }],
      [source.isLost ? 20 : 2, pair, { kind: 'promote', isForced: false }],
      [this.#hasPromotions && isWhole() ? 3 : 0, pair, { kind: 'promote', isForced: true }],
      [target.isOpen ? 15 : 1, swapped(pair), { kind: 'go-back' }],
      [1, swapped(pair), { kind: 'reopen', cluster: target.id }],
      // Once both clusters take writes, the operator's choice of a side is final.
      [this.#hasPromotions || this.#setBacks !== null ? 0 : 1, pair, { kind: 'go-back' }],
    ];
    const [, sides, order] = choices[stream.weighted(choices.map(([weight]) => weight))]!;
    oracle.mayPromote ||= order.kind === 'promote' && order.isForced;
    this.#start(sides, order, () => {});
  }

  #start(pair: Pair, order: Order, onEnd: (outcome: string) => void): void {
    const { stream, probes } = this.#network;
    const timeoutMs = this.#isChaos ? stream.pick([20, 100, 300]) : CALM_TIMEOUT_MS;
    this.#operators++;
    new Tool(pair, order, timeoutMs).start((outcome) => {
      this.#operators--;
      const [text, opens] = [
        outcomeText(outcome),
        order.kind === 'cut-over' || order.kind === 'promote',
      ];
      if (opens && text === 'done') this.#oracle.reportedOpen(pair.target);
      probes.sometimes('cut-over-met-promotion', order.kind === 'cut-over' && text === 'promoting');
      probes.sometimes('cut-over-met-other-history', text === 'source-diverged');
      probes.sometimes('sealed-for-other-standby', text === 'sealed-for-other');
      onEnd(text);
    });
  }

  /** Stops the importers, and waits for every run and every late request. */
  #settle(): void {
    const { scheduler } = this.#network;
    for (const importer of this.#importers.flat()) importer.isAlive = false;
    scheduler.runWhile(() => true, EVENTS_MAX);
    assert(scheduler.waiting() === 0 && this.#operators === 0, 'liveness', 'a run does not end');
  }

  #conclude(): Pair {
    const [{ stream, probes }, { source }, { successor }] = [
      this.#network,
      this.#cast,
      this.#oracle,
    ];
    const pair = this.#pairs.find(({ target }) => target === successor) ?? stream.pick(this.#pairs);
    if (successor?.isOpen) return pair;
    probes.sometimes('move-left-half-open', successor !== null);
    const { target } = pair;
    if (target.groups.some((group) => target.recordOf(group).attempt.startsWith('promotion_'))) {
      this.#demand(pair, { kind: 'promote', isForced: true });
      return pair;
    }
    const cluster = source.id;
    if (successor === null && (this.#pairs.length > 1 || stream.permille(500))) {
      const outcomes = this.#pairs.map((each) => this.#await(each, { kind: 'reopen', cluster }));
      assert(source.isOpen, 'liveness', `the source cannot be reopened: ${outcomes}`);
    }
    this.#startImporters();
    const outcome = this.#cutOver(pair);
    if (outcome === 'done') return pair;
    const isAdvised =
      outcome === 'source-diverged' || (outcome === 'both-open' && this.#oracle.isSplit);
    assert(
      isAdvised && this.#setBacks !== null,
      'liveness',
      `without faults, cut-over ends with ${outcome}`,
    );
    this.#settle();
    const isWhole = hasWholeCopy(target.groups.map((group) => target.status(group)));
    if (outcome === 'both-open' || (isWhole && stream.permille(500))) {
      this.#oracle.mayPromote = true;
      this.#demand(pair, { kind: 'promote', isForced: true });
      return pair;
    }
    this.#importers[0]!.push(new Importer(pair, true));
    const hasOtherHistory = (group: number) => /hasDiverged/.test(target.recordOf(group).position);
    const endMs = this.#network.nowMs + REPLACING_MS;
    this.#network.scheduler.runWhile(() => this.#network.nowMs < endMs, EVENTS_MAX);
    assert(
      !target.groups.some(hasOtherHistory),
      'liveness',
      'force leaves the record of a mismatch',
    );
    const last = this.#cutOver(pair);
    assert(last === 'done', 'liveness', `after a forced copy, cut-over ends with ${last}`);
    return pair;
  }

  #cutOver(pair: Pair): string {
    const isBeginning = () => this.#importers.flat().some((it) => it.isBeginning);
    this.#network.scheduler.runWhile(isBeginning, EVENTS_MAX);
    return this.#await(pair, { kind: 'cut-over', cluster: pair.source.id });
  }

  #await(pair: Pair, order: Order): string {
    const outcomes: string[] = [];
    this.#start(pair, order, (outcome) => outcomes.push(outcome));
    this.#network.scheduler.runWhile(() => outcomes.length === 0, EVENTS_MAX);
    return outcomes[0] ?? 'no outcome';
  }

  #demand(pair: Pair, order: Order): void {
    const outcome = this.#await(pair, order);
    assert(outcome === 'done', 'liveness', `without faults, ${order.kind} ends with ${outcome}`);
  }
}

const swapped = (pair: Pair): Pair => ({ ...pair, source: pair.target, target: pair.source });
