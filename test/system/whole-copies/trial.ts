/** One seed: its draws, its sites, its writers and the commands that it has run. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Stream, Streams } from '../../../sim/world/streams.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { until } from '../../../src/runtime/testing/cluster.ts';
import { Refused } from './client.ts';
import { PAGE } from './edits.ts';
import {
  addUntaggedIndexes,
  DATABASES,
  GENERATORS,
  type Generator,
  PREFIXLESS_INDEX,
  UNTAGGED_INDEX,
} from './generators.ts';
import {
  addHazards,
  addSharedUser,
  demandLocked,
  drawHazards,
  type Hazards,
  TARGET_LIMITS,
  USER_CHANGES,
  Worker,
} from './hazards.ts';
import { demandEqual, demandRefusal, demandSuccess, type Rule } from './judge.ts';
import { BUSY, type Item, type Reading, readKeys, SERIALS } from './reading.ts';
import { killCommands, type Run, start } from './shell.ts';
import { type Layout, Site } from './site.ts';
import { type Host, type Notes, Pen, SETTLE_MS, Store } from './store.ts';

export interface Route {
  readonly name: string;
  /** Whether the route's copy cannot have what this generator writes. */
  readonly lacks?: (generator: Generator) => boolean;
  /** Whether the route's target is its source. */
  readonly isInPlace?: true;
  /** The names of the only generators that its source has. Such a source is no cluster. */
  readonly features?: readonly string[];
  /** The hazards that its seeds draw. */
  readonly hazards: readonly (keyof Hazards)[];
  run(trial: Trial): Promise<void>;
}

/**
 *   all       every feature
 *   some      each feature with a chance of three in four
 *   carried   every feature that the route carries
 */
export type Mix = 'all' | 'some' | 'carried';

export interface TrialPlan {
  readonly seed: number;
  readonly route: Route;
  readonly isIntoSeveral: boolean;
  readonly mix: Mix;
  /** Whether the nodes keep nearly all values on disk, and the tools theirs in scratch files. */
  readonly isCold: boolean;
}

const TAGS = ['{k}', '{k}', '{a}', '{b}'];
const STEPS = 120;
/** A writer's pauses grow, so that a slow machine does not get many more writes than a fast one. */
const pauseMsAfter = (writes: number): number => writes ** 2 / 3;
/** No store fits into this quota, because each has one longer value. */
const CRAMPED_BYTES = 32 * 1024;
/**
 * A build may exceed the quota by the index of one document, which has up to 64 KiB here. The margins that
 * make an equal quota enough are sixteenths of it, so they cover that only from this quota on.
 */
const TIGHT_BYTES_MIN = 1024 * 1024;
export const AMPLE_BYTES = 64 * 1024 * 1024;
const AMPLE_CACHE = TARGET_LIMITS['an ample cache-size'];

export const generatorsOf = ({ features }: Route): Generator[] =>
  GENERATORS.filter(({ name }) => features?.includes(name) ?? true);

export class Trial {
  readonly plan: TrialPlan;
  /** The stream for a route's own choices. */
  readonly choices: Stream;
  readonly notes: Notes = { features: new Set(), limits: new Set() };
  /** The types and parts that the sources' readings had. */
  readonly contents = new Set<string>();
  readonly runs: Run[] = [];
  readonly generators: readonly Generator[];
  readonly layouts: { readonly source: Layout; readonly target: Layout };
  /** Whether the source's quota is full. */
  readonly isTight: boolean;
  readonly hazards: Hazards;
  readonly #streams: Streams;
  /** The `piece-threshold` of all sites. */
  readonly #pieceThreshold: number;
  readonly #folder = mkdtempSync(join(tmpdir(), 'apex-kv-copies-'));
  readonly #stores: Store[] = [];
  #quotaBytes = AMPLE_BYTES;
  #isClosed = false;
  /** Whether the target has a limit that its cached keys exceed. */
  #isSmall = false;
  #worker: Worker | null = null;
  #lockToken: string | null = null;
  /** Numbers the streams of the writers, because each takes as many draws as its time allows. */
  #writers = 0;

  constructor(plan: TrialPlan) {
    const { route, mix } = plan;
    this.plan = plan;
    this.#streams = new Streams(`${plan.seed}`);
    this.choices = this.#streams.stream('choices');
    this.#pieceThreshold = this.#streams.stream('pieces').pick([64, 64, 1024, VALUE_BYTES_MAX]);
    if (this.#pieceThreshold < VALUE_BYTES_MAX) this.notes.limits.add('values in pieces');
    const target = plan.isIntoSeveral ? this.choices.pick(['home', 'spread'] as const) : 'one';
    const source = this.choices.pick(['one', 'one', target, target, 'home', 'spread'] as const);
    this.layouts = { source: route.isInPlace ? target : route.features ? 'one' : source, target };
    this.isTight = this.choices.permille(300) && !route.features;
    // A full source would refuse the writes of the other hazards.
    const possible = route.hazards.filter((it) => !this.isTight || it === 'flush');
    this.hazards = drawHazards(this.#streams.stream('hazards'), possible);
    this.generators = generatorsOf(route).filter((it) =>
      mix === 'some' ? this.choices.permille(750) : mix === 'all' || !route.lacks?.(it),
    );
  }

  pathOf(name: string): string {
    return join(this.#folder, name);
  }

  start(...args: string[]): Run {
    this.runs.push(start(args, this.plan.isCold));
    return this.runs.at(-1)!;
  }

  kv(...args: string[]): Promise<Run> {
    return this.start(...args).ended;
  }

  /** Runs a command that must end with status 0. */
  async succeed(...args: string[]): Promise<Run> {
    const run = await this.kv(...args);
    demandSuccess(run);
    return run;
  }

  async #open(layout: Layout, quotaBytes: number | null, dropsLog: boolean): Promise<Store> {
    // Three nodes cost several times as much, so few seeds have them.
    const nodes = this.choices.permille(80) && this.plan.mix === 'carried' ? 3 : 1;
    const folder = this.pathOf(`site-${this.#stores.length}`);
    const site = await Site.open(folder, {
      layout,
      nodes,
      quotaBytes,
      dropsLog,
      isCold: this.plan.isCold,
      pieceThreshold: this.#pieceThreshold,
    });
    this.#stores.push(new Store(site, this.notes, this.isTight));
    return this.#stores.at(-1)!;
  }

  /** Opens the source, which is still empty. */
  openSource(dropsLog = false): Promise<Store> {
    return this.#open(this.layouts.source, AMPLE_BYTES, dropsLog);
  }

  /** The quota that must be enough for the target. With the source's groups it is the source's. */
  get enoughBytes(): number {
    return this.layouts.source === this.layouts.target ? this.#quotaBytes : AMPLE_BYTES;
  }

  /** Opens the target. Now and then it has too little room, which the result tells. */
  async openTarget(quotaBytes: number | null = this.enoughBytes) {
    const isCramped = this.choices.permille(120) && this.hazards.limit === null;
    const target = await this.#open(
      this.layouts.target,
      isCramped ? CRAMPED_BYTES : quotaBytes,
      false,
    );
    if (isCramped) this.notes.limits.add('a target with too little room');
    return { target, isCramped };
  }

  async setQuota({ site }: Store, bytes: number): Promise<void> {
    await this.succeed('config', 'set', 'quota', `${bytes}`, '--nodes', site.nodes);
  }

  /** Gives the target the drawn limit. `policy` is for a path that brings no settings. */
  async limit({ site }: Store, policy?: string): Promise<void> {
    const { limit } = this.hazards;
    if (limit === null) return;
    await site.client.call(['CONFIG SET', TARGET_LIMITS[limit], policy ?? []].flat().join(' '));
    this.#isSmall = TARGET_LIMITS[limit] !== AMPLE_CACHE;
  }

  /**
   * Runs a command, which may refuse a target with a small limit. It then follows the advice, calls
   * `prepare`, and runs the command again. After a status of 0, the comparison shows whether the keys stay.
   */
  async withRoom({ site }: Store, words: readonly string[], prepare?: () => Promise<unknown>) {
    const run = await this.kv(...words);
    if (run.status === 0 || !this.#isSmall) return run;
    demandRefusal(run, /evict|maxmemory/);
    this.notes.limits.add('a refusal of a target that would evict');
    const advice = [...run.text.matchAll(/`kv (config set [\w-]+ \w+)/g)];
    for (const [, line] of advice) await this.succeed(...line!.split(' '), '--nodes', site.nodes);
    // A tool that has written into an open cluster knows no size.
    if (advice.length === 0) await site.client.call(`CONFIG SET maxmemory 0 ${AMPLE_CACHE}`);
    await prepare?.();
    return await this.kv(...words);
  }

  startWorker({ site }: Store): void {
    if (this.hazards.worker) this.#worker ??= new Worker(site);
  }

  async changeUser({ site }: Store): Promise<void> {
    if (this.hazards.user) await site.client.call(USER_CHANGES[this.hazards.user]);
  }

  /** Whether an item is a search index that would cover other keys in the target's groups. */
  readonly isMisfit = ({ part, name }: Item): boolean => {
    const { target } = this.layouts;
    const misfits = {
      one: [],
      home: [PREFIXLESS_INDEX],
      spread: [PREFIXLESS_INDEX, UNTAGGED_INDEX],
    };
    return part === 'search indexes' && misfits[target].some((it) => it === name);
  };

  #newStream(): Stream {
    return this.#streams.stream(`writer ${this.#writers++}`);
  }

  /** Writes what each store with the seed's features has. */
  async fill(store: Store<Host>): Promise<void> {
    const stream = this.#newStream();
    const penOf = ({ name }: Generator) => new Pen(store, stream.fork(), name, TAGS);
    const plain = SERIALS.slice(0, 2 * PAGE).map((n) => `SET spread:${n} ${n}`);
    await store.site.client.offer([...plain, `SET spread:long ${'l'.repeat(CRAMPED_BYTES)}`]);
    for (const it of this.generators) await it.fill(penOf(it));
    const steppers = this.generators.filter(({ step }) => step !== null);
    for (let done = 0; done < STEPS; done += 40) {
      const drawn = Array.from({ length: 40 }, () => stream.pick(steppers));
      await Promise.all(drawn.map((it) => it.step!(penOf(it))));
    }
    this.#lockToken = await addHazards(store.site, this.hazards);
  }

  /** Draws the source's store, up to its quota if the seed is tight. */
  async draw(source: Store): Promise<void> {
    const { limit, user } = this.hazards;
    // Without a size, the cache of a cold node has no room, and loses its keys at any time.
    if (this.plan.isCold) await source.site.client.call(`CONFIG SET ${AMPLE_CACHE}`);
    if (limit)
      await source.site.client.call(
        'CONFIG SET maxmemory-prefixes cache: maxmemory-policy allkeys-lru',
      );
    if (user) await addSharedUser(source.site);
    await this.fill(source);
    if (this.plan.isCold) {
      await until(() => source.site.coldValues > 0);
      this.notes.limits.add('values on disk');
    }
    const search = this.generators.find(({ name }) => name === 'search');
    const pen = new Pen(source, this.#newStream(), 'search', TAGS);
    if (search && pen.stream.permille(500)) await addUntaggedIndexes(pen);
    if (!this.isTight) return;
    const { client } = source.site;
    this.#quotaBytes = Math.max(source.site.fullestBytes + 16 * 1024, TIGHT_BYTES_MIN);
    // CONFIG SET would return before every group has the quota, and the fillers would exceed it.
    await this.setQuota(source, this.#quotaBytes);
    for (let [n, bytes] = [0, 256 * 1024]; bytes >= 256; n++) {
      const [reply] = await client.offer([['SET', `{a}filler:${n}`, 'f'.repeat(bytes)]]);
      if (reply instanceof Refused) bytes /= 4;
    }
    this.notes.limits.add('a full quota');
    if (!search) return;
    await client.offer(['DEL {a}long:3']);
    await pen.send('FT.CREATE {a}waiting PREFIX 1 {a} SCHEMA text TEXT');
    await until(async () => {
      const info = JSON.stringify(await pen.send('FT.INFO {a}waiting'));
      const waits = info.includes('quota is full');
      if (waits) this.notes.limits.add('an index whose build waits for room');
      return waits || !/"percent_indexed","?0/.test(info);
    });
  }

  /** Repeats `step` until the result is called. It runs at least `least` times. */
  repeat(step: () => Promise<unknown>, least = 5): () => Promise<void> {
    let isStopped = false;
    const running = (async () => {
      for (let done = 0; !this.#isClosed && (!isStopped || done < least); done++) {
        await step();
        await sleep(pauseMsAfter(done));
      }
    })();
    running.catch(() => {});
    return () => {
      isStopped = true;
      return running;
    };
  }

  /** Writes with all of the seed's generators, until the result is called. */
  load(store: Store<Host>): () => Promise<void> {
    const stream = this.#newStream();
    const penOf = ({ name }: Generator) => new Pen(store, stream.fork(), name, TAGS);
    const steppers = this.generators.filter(({ step }) => step !== null);
    const queues = this.generators.find(({ name }) => name === 'redelivery');
    return this.repeat(() => {
      if (queues && stream.permille(100)) return queues.fill(penOf(queues));
      if (stream.permille(50)) return store.confirmPops();
      const drawn = Array.from({ length: 4 }, () => stream.pick(steppers));
      const isFill = stream.permille(100);
      if (isFill) return drawn[0]!.fill(penOf(drawn[0]!));
      return Promise.all(drawn.map((it) => it.step!(penOf(it))));
    });
  }

  /**
   * Changes the busy keys while `work` runs, and returns each state that they had. `work` may close the
   * site, which ends the writes.
   */
  async whileBusy<Result>(store: Store, work: () => Promise<Result>) {
    const stream = this.#newStream();
    const writers = this.generators.filter(({ staysInTags }) => staysInTags);
    const write = (): Promise<unknown> => {
      const { name, step } = stream.pick(writers);
      return step!(new Pen(store, stream.fork(), name, [BUSY]));
    };
    const moments: Reading[] = [];
    const record = async (): Promise<void> => {
      await sleep(SETTLE_MS);
      moments.push(await readKeys(store.site.client, `${BUSY}*`, [...new Set(DATABASES)]));
    };
    await record();
    const stop = this.repeat(() => write().then(record), 0);
    try {
      return { result: await work(), moments };
    } finally {
      await stop();
    }
  }

  /** Reads a source, and notes what it has. */
  async read(source: Store): Promise<Reading> {
    const reading = await source.read();
    for (const { part, type } of reading.values()) this.contents.add(part).add(type);
    if (source.heldQueues.length > 0) this.contents.add('popped elements');
    return reading;
  }

  /** Lets the target serve, and compares it. `expected` gets its reading, and returns that of the source. */
  async compare(target: Store, rule: Rule, expected: (copy: Reading) => Reading): Promise<Reading> {
    await this.#worker?.finish();
    const refusal = await target.site.serve();
    assert(!refusal || this.isTight, `The status was 0, but a write got ${refusal?.text}`);
    const copy = await target.read();
    const own = [...target.ownIndexes].filter(([label]) => copy.has(label));
    demandEqual(new Map([...own, ...expected(copy)]), copy, rule);
    if (this.#lockToken !== null) await demandLocked(target.site, this.#lockToken, rule);
    // A way back starts from what this copy has made of them.
    [this.#worker, this.#lockToken] = [null, null];
    return copy;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    killCommands();
    for (const store of this.#stores) {
      await store.site.close();
      store.forgetPops();
    }
    rmSync(this.#folder, { recursive: true });
  }
}
