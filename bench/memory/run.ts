/**
 * `npm run bench -- memory`: measures memory overhead per key, log size on disk and recovery time
 * after a kill. It runs one node in a separate process, with real sockets and a real disk.
 *
 *   load ─▶ overwrite half ─▶ kill, start again ─▶ overwrite for many times the log's bound
 *
 * 1. Random keys are overwritten with values from 20 bytes to 3 times the initial size. That frees
 *    and reuses slots of all sizes.
 * 2. The content's digest must be the same after the restart.
 * 3. The last phase cycles through separate keys with 4 KiB values, so it fills the log many times
 *    in seconds. Each snapshot still contains all data.
 */
import { join } from 'node:path';
import { newPrng, nextBelow } from '../../src/base/prng.ts';
import { overheadPerKey } from '../../src/core/engine/table/footprint.ts';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import { KEY_OVERHEAD_BYTES } from '../../src/core/types.ts';
import { NODE_DEFAULTS } from '../../src/node/config.ts';
import { scratchFolder } from '../driver/contestant.ts';
import { type DiskUsage, diskUsage, watchDiskUsage } from './disk-usage.ts';
import type { NodeFigures } from './messages.ts';
import { NodeProcess } from './node-process.ts';
import { writeAll } from './writer.ts';

export const OVERHEAD_BYTES_MAX = 64;
/**
 * The log bound that this benchmark checks: four times the snapshot threshold, or the content size
 * if that is larger.
 */
export function logBytesMax({ churn }: MemoryFinding): number {
  const { keys, contentBytes } = churn.figures.store;
  return Math.max(4 * NODE_DEFAULTS.snapshotLogBytes, contentBytes + keys * KEY_OVERHEAD_BYTES);
}

const KEY_BYTES = 20;
const OVERWRITE_BYTES_MIN = 20;
const OVERWRITE_FACTOR = 3;
const CHURN_KEYS = 1024;
const CHURN_VALUE_BYTES = 4096;

export interface MemoryPlan {
  readonly keys: number;
  readonly valueBytes: number;
  /** Bytes of values that the endless overwrites write. */
  readonly churnBytes: number;
}

export interface MemoryPoint {
  readonly figures: NodeFigures;
  readonly overheadPerKey: number;
  readonly seconds: number;
  readonly writes: number;
}

export interface Recovery {
  readonly disk: DiskUsage;
  /** From process start to listening: loading the program. */
  readonly startMs: number;
  /** From listening to serving: reading and checking the log, and loading the snapshot. */
  readonly recoverMs: number;
  /** From serving to leading: an election timeout, and applying the log. */
  readonly leadMs: number;
  readonly isSame: boolean;
}

export interface MemoryFinding {
  readonly plan: MemoryPlan;
  readonly afterLoad: MemoryPoint;
  readonly afterOverwrites: MemoryPoint;
  readonly recovery: Recovery;
  readonly churn: MemoryPoint;
  /** The peak during the last phase. */
  readonly diskMost: DiskUsage;
}

export async function runMemory(plan: MemoryPlan): Promise<MemoryFinding> {
  await using cleanup = new AsyncDisposableStack();
  const bench = cleanup.adopt(new MemoryBench(plan, scratchFolder(cleanup)), (it) => it.end());
  return await bench.run();
}

export const isPassed = (finding: MemoryFinding): boolean =>
  finding.afterLoad.overheadPerKey <= OVERHEAD_BYTES_MAX &&
  finding.afterOverwrites.overheadPerKey <= OVERHEAD_BYTES_MAX &&
  finding.diskMost.logBytes <= logBytesMax(finding) &&
  finding.recovery.isSame;

/** A quota that fits all keys at their largest. */
function quotaFor({ keys, valueBytes }: MemoryPlan): number {
  const largest = KEY_BYTES + Math.max(valueBytes, OVERWRITE_BYTES_MIN) * OVERWRITE_FACTOR;
  return Math.max(
    DEFAULT_SETTINGS.quotaBytes,
    (keys + CHURN_KEYS) * (largest + KEY_OVERHEAD_BYTES),
  );
}

class MemoryBench {
  readonly #plan: MemoryPlan;
  readonly #walDirectory: string;
  readonly #directory: string;
  #node: NodeProcess | null = null;

  constructor(plan: MemoryPlan, walDirectory: string) {
    this.#plan = plan;
    this.#walDirectory = walDirectory;
    this.#directory = join(walDirectory, 'apex-1');
  }

  async run(): Promise<MemoryFinding> {
    await this.#start();
    const afterLoad = await this.#load();
    const afterOverwrites = await this.#overwrite();
    const recovery = await this.#recover(afterOverwrites.figures);
    const watch = watchDiskUsage(this.#directory);
    const churn = await this.#churn();
    const diskMost = watch.end();
    return { plan: this.#plan, afterLoad, afterOverwrites, recovery, churn, diskMost };
  }

  async end(): Promise<void> {
    await this.#node?.kill();
  }

  async #start(): Promise<NodeProcess> {
    const quotaBytes = quotaFor(this.#plan);
    this.#node = await NodeProcess.start({ walDirectory: this.#walDirectory, quotaBytes });
    return this.#node;
  }

  #load(): Promise<MemoryPoint> {
    const { keys, valueBytes } = this.#plan;
    return this.#write(keys, valueBytes, (at) => ({ key: at, valueBytes }));
  }

  #overwrite(): Promise<MemoryPoint> {
    const { keys, valueBytes } = this.#plan;
    const prng = newPrng([keys, valueBytes, 1, 1]);
    const most = Math.max(OVERWRITE_BYTES_MIN + 1, OVERWRITE_FACTOR * valueBytes);
    const draw = () => ({
      key: nextBelow(prng, keys),
      valueBytes: OVERWRITE_BYTES_MIN + nextBelow(prng, most - OVERWRITE_BYTES_MIN),
    });
    return this.#write(Math.floor(keys / 2), most, draw);
  }

  #churn(): Promise<MemoryPoint> {
    const { keys, churnBytes } = this.#plan;
    const count = Math.ceil(churnBytes / CHURN_VALUE_BYTES);
    return this.#write(count, CHURN_VALUE_BYTES, (at) => ({
      key: keys + (at % CHURN_KEYS),
      valueBytes: CHURN_VALUE_BYTES,
    }));
  }

  async #write(
    writes: number,
    valueBytesMax: number,
    draw: (at: number) => { readonly key: number; readonly valueBytes: number },
  ): Promise<MemoryPoint> {
    const node = this.#node!;
    const seconds = await writeAll(node.port, {
      count: writes,
      valueBytesMax,
      next: (put, at) => Object.assign(put, draw(at)),
    });
    const figures = await node.figures();
    return { figures, overheadPerKey: overheadPerKey(figures.store), seconds, writes };
  }

  async #recover(before: NodeFigures): Promise<Recovery> {
    await this.#node!.kill();
    const disk = diskUsage(this.#directory);
    const node = await this.#start();
    const [startMs, recoveredMs, readyMs] = (['listening', 'recovered', 'ready'] as const).map(
      (milestone) => node.milestones.get(milestone)!,
    ) as [number, number, number];
    const after = await node.figures();
    return {
      disk,
      startMs,
      recoverMs: recoveredMs - startMs,
      leadMs: readyMs - recoveredMs,
      isSame: after.digest === before.digest && after.revision === before.revision,
    };
  }
}
