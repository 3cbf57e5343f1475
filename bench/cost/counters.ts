/**
 * Counts the calls and the allocated bytes of a tree's code, by function, through V8's inspector.
 *
 * 1. Calls are those of precise coverage: JavaScript functions of the tree and of its packages.
 * 2. Bytes come from the sampling heap profiler, set to see every allocation. Those with the tree's
 *    `src` on the stack count, so also what Node and V8's built-ins allocate for that code. The bytes
 *    of an inlined function show at its caller.
 */
import type { HeapProfiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';

/** By a function's name and file. */
export type Counts = Record<string, number>;

/** Work that is counted by itself. */
export type Window = () => Promise<void>;

/** Node's types lack the samples. */
interface HeapProfile {
  readonly head: ProfileNode;
  readonly samples: { readonly size: number; readonly nodeId: number; readonly ordinal: number }[];
}

interface ProfileNode extends Pick<HeapProfiler.SamplingHeapProfileNode, 'callFrame'> {
  readonly id: number;
  readonly children: readonly ProfileNode[];
}

const BENCH = new URL('..', import.meta.url).href;
/** V8 may inline a callback of the node into a function of this file. */
const HELD_DISKS = new URL('./held-disks.ts', import.meta.url).href;

/** Its one allocation shows in a profile where a window begins. */
const markWindow = (): object => ({});

export class Counters {
  readonly #session = new Session();
  readonly #root: string;

  constructor(tree: string) {
    this.#root = `${pathToFileURL(tree).href}/`;
    this.#session.connect();
  }

  /** All windows share a profile: its end forces a garbage collection, which discards optimized code. */
  async bytes(windows: readonly Window[]): Promise<Counts[]> {
    markWindow();
    await this.#session.post('HeapProfiler.startSampling', {
      samplingInterval: 1,
      includeObjectsCollectedByMajorGC: true,
      includeObjectsCollectedByMinorGC: true,
    });
    // The compilers allocate too, which would count for the function that they compile.
    setFlagsFromString('--no-sparkplug --no-maglev --no-turbofan');
    for (const window of windows) {
      markWindow();
      await window();
    }
    setFlagsFromString('--sparkplug --maglev --turbofan');
    const { profile } = await this.#session.post('HeapProfiler.stopSampling');
    const counts = this.#bytesByWindow(profile as unknown as HeapProfile);
    if (counts.length !== windows.length) throw new Error('the heap profile lacks allocations');
    return counts;
  }

  /** V8 optimizes nothing after this, so count all bytes first. */
  async startCalls(): Promise<void> {
    await this.#session.post('Profiler.enable');
    await this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  }

  async calls(windows: readonly Window[]): Promise<Counts[]> {
    const counts: Counts[] = [];
    await this.#takeCalls();
    for (const window of windows) {
      await window();
      counts.push(await this.#takeCalls());
    }
    return counts;
  }

  async #takeCalls(): Promise<Counts> {
    const { result } = await this.#session.post('Profiler.takePreciseCoverage');
    const counts: Counts = {};
    for (const { url, functions } of result) {
      if (!url.startsWith('file:') || url.startsWith(BENCH)) continue;
      for (const { functionName, ranges } of functions) {
        add(counts, this.#nameOf(functionName, url), ranges[0]!.count);
      }
    }
    return counts;
  }

  #bytesByWindow({ head, samples }: HeapProfile): Counts[] {
    const names = new Map<number, string>();
    const marks = new Set<number>();
    // `caller` is the nearest function of the tree on the stack.
    const visit = ({ id, callFrame, children }: ProfileNode, caller: string | null): void => {
      const { functionName, url } = callFrame;
      const isOwn = url.startsWith(`${this.#root}src/`) || url === HELD_DISKS;
      const own = isOwn ? this.#nameOf(functionName, url) : caller;
      if (own !== null) names.set(id, isOwn ? own : `${functionName || ANONYMOUS} in ${own}`);
      if (functionName === markWindow.name) marks.add(id);
      for (const child of children) visit(child, own);
    };
    visit(head, null);
    const windows: Counts[] = [];
    for (const { nodeId, size } of samples.sort((left, right) => left.ordinal - right.ordinal)) {
      const name = names.get(nodeId);
      if (marks.has(nodeId)) windows.push({});
      else if (name !== undefined && windows.length > 0) add(windows.at(-1)!, name, size);
    }
    return windows;
  }

  #nameOf(functionName: string, url: string): string {
    return `${functionName || ANONYMOUS} ${url.replace(this.#root, '')}`;
  }
}

const ANONYMOUS = '(anonymous)';

function add(counts: Counts, name: string, amount: number): void {
  if (amount > 0) counts[name] = (counts[name] ?? 0) + amount;
}
