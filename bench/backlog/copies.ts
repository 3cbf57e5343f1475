/**
 * `npm run bench -- copies`: every way in which data enters or leaves a node, on single nodes with 1 GiB.
 * Run it with two sizes to see whether a step grows faster than the data. It needs four times the data on disk.
 *
 *   load ─┬─ backup ─ restore
 *         ├─ export ─ import
 *         ├─ standby
 *         └─ member
 *
 * A step that is not chosen runs, and is reported, if a chosen one needs its result. Each copy is checked afterwards.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { until } from '../../test/system/harness/cluster.ts';
import { defineBenchmark, say } from '../driver/benchmark.ts';
import { callAt, type Nodes, scratchFolder } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { outputOf } from '../driver/processes.ts';
import { sum } from '../driver/rounds.ts';
import { rounded, tableOf } from '../driver/table.ts';
import { MIB, secondsOf } from './figures.ts';
import { cpuSecondsOf, READY_WITHIN_MS, startNodes, Tool } from './site.ts';
import { between } from './tools.ts';
import { demandValue, numberedValue, send, stringKey, VALUE_BYTES_MAX } from './values.ts';

const STEPS = ['load', 'backup', 'restore', 'export', 'import', 'standby', 'member'] as const;
const MEMORY_MIB = 1024;
const BATCH = { commands: 2048, bytes: MIB };
const CHECKED_KEYS = 200;
const HEAD = ['step', 'seconds', 'MiB/s', "tool's CPU s", "tool's peak MiB", "nodes' CPU s"];

const FLAGS = {
  only: flag.names(STEPS),
  dataMib: flag.integer('the size of all values', 1024),
  keys: {
    ...flag.integer('the number of keys, instead of a size', undefined),
    conflicts: ['dataMib'],
  },
  valueBytes: flag.integer('the size of a value', 2048, [1, VALUE_BYTES_MAX]),
};

type Step = (typeof STEPS)[number];

/** What the tool of a step has used. The tool of the load is this process. */
type Usage = Tool['usage'];

async function kv(...args: string[]): Promise<Usage> {
  const tool = new Tool(...args);
  await tool.peakMib;
  return tool.usage;
}

const nodesFlag = ({ cluster }: Nodes): string[] => ['--nodes', cluster.nodes()];

class Copies {
  readonly figures: Partial<Record<Step, Record<string, number>>> = {};
  readonly #source: Nodes;
  readonly #keys: number;
  readonly #valueBytes: number;

  constructor(source: Nodes, { keys, valueBytes }: { keys: number; valueBytes: number }) {
    this.#source = source;
    this.#keys = keys;
    this.#valueBytes = valueBytes;
  }

  /** The values are windows into one buffer, so the loader only copies them. */
  load(): Promise<void> {
    return this.#measure('load', [this.#source], async () => {
      const before = process.cpuUsage();
      await send(this.#source, {
        count: this.#keys,
        batch: Math.min(BATCH.commands, Math.floor(BATCH.bytes / this.#valueBytes)),
        wordsOf: (number) => ['SET', stringKey(number), numberedValue(number, this.#valueBytes)],
      });
      const { user, system } = process.cpuUsage(before);
      return { cpuSeconds: (user + system) / 1e6, peakMib: process.resourceUsage().maxRSS / 1024 };
    });
  }

  /** Runs a command that writes the source's keys to a file. */
  save(step: Step, ...args: string[]): Promise<void> {
    return this.#measure(step, [this.#source], () => kv(...args, ...nodesFlag(this.#source)));
  }

  /** Runs the command that fills a new node from a file. */
  async fill(step: 'restore' | 'import', file: string): Promise<void> {
    await using target = await startNodes(MEMORY_MIB);
    await this.#measure(step, [target], () => kv(step, file, ...nodesFlag(target)));
    await this.#check(target);
  }

  async standby(): Promise<void> {
    await using target = await startNodes(MEMORY_MIB);
    await this.#measure('standby', [this.#source, target], async () => {
      using importer = new Tool('standby', 'follow', ...between(this.#source, target));
      await importer.untilSaid(/caught up/);
      return importer.usage;
    });
    await this.#check(target);
  }

  /** This step comes last, because the source has two members afterwards. */
  async member(): Promise<void> {
    const { cluster } = this.#source;
    const id = await cluster.addNode(1);
    cluster.start(id);
    await until('the new node', READY_WITHIN_MS, async () => (await cluster.health(id)) !== null);
    await this.#measure('member', [this.#source], async () => {
      const usage = await kv(
        'member',
        'add',
        `${id}`,
        cluster.nodes([id]),
        '--nodes',
        cluster.nodes([1]),
      );
      await cluster.untilReady([id], READY_WITHIN_MS);
      return usage;
    });
    await this.#check({ ...this.#source, ports: [cluster.member(id).port] });
  }

  async #measure(step: Step, servers: readonly Nodes[], run: () => Promise<Usage>): Promise<void> {
    const pids = servers.flatMap(({ cluster }) => cluster.members.map((it) => it.process!.pid));
    // A step does not pay for the dirty pages of the one before.
    await outputOf('sync', []);
    const before = sum(pids.map(cpuSecondsOf));
    const running = run();
    const seconds = await secondsOf(() => running);
    const { cpuSeconds, peakMib } = await running;
    const nodesCpuSeconds = sum(pids.map(cpuSecondsOf)) - before;
    const mibPerSecond = (this.#keys * this.#valueBytes) / MIB / seconds;
    this.figures[step] = { seconds, mibPerSecond, cpuSeconds, peakMib, nodesCpuSeconds };
    say(`${step}: ${rounded(seconds)} s`);
  }

  async #check(server: Nodes): Promise<void> {
    const keys = Number(await callAt(server, 'DBSIZE'));
    if (keys !== this.#keys) throw new Error(`the copy has ${keys} keys, not ${this.#keys}`);
    const numberAt = (at: number): number => Math.floor((at * keys) / CHECKED_KEYS);
    await send(server, {
      count: CHECKED_KEYS,
      batch: CHECKED_KEYS,
      wordsOf: (at) => ['GET', stringKey(numberAt(at))],
      check: (reply, at) => demandValue(reply, numberAt(at), this.#valueBytes),
    });
  }
}

export const benchmark = defineBenchmark(FLAGS, async ({ only, dataMib, valueBytes, ...flags }) => {
  await using cleanup = new AsyncDisposableStack();
  const folder = scratchFolder(cleanup);
  const keys = flags.keys ?? Math.floor((dataMib * MIB) / valueBytes);
  await using source = await startNodes(MEMORY_MIB);
  const copies = new Copies(source, { keys, valueBytes });
  await copies.load();
  for (const [save, fill, name, command] of [
    ['backup', 'restore', 'all.apexkv', ['backup', 'create']],
    ['export', 'import', 'all.jsonl', ['export']],
  ] as const) {
    if (!only.includes(save) && !only.includes(fill)) continue;
    const file = join(folder, name);
    await copies.save(save, ...command, file);
    if (only.includes(fill)) await copies.fill(fill, file);
    await rm(file);
  }
  if (only.includes('standby')) await copies.standby();
  if (only.includes('member')) await copies.member();
  const rows = Object.entries(copies.figures).map(([step, figures]) => [
    step,
    ...Object.values(figures).map((figure) => figure.toFixed(1)),
  ]);
  const text = `${keys} keys with values of ${valueBytes} bytes\n${tableOf([HEAD, ...rows])}`;
  return { text, json: { keys, valueBytes, steps: copies.figures }, isPassed: true };
});
