/**
 * Runs the rows of a benchmark. A row is a load, and the contestants that take it in turns.
 *
 * 1. A contestant starts before its first row and stops after its last. So rows that name the same
 *    contestant share its processes, its data and its compiled code.
 * 2. The sides warm up in turns, because a node that has been idle for some seconds is slower for a while.
 * 3. Every run has the load's own figures, and the CPU that the processes took meanwhile.
 */
import {
  type Comparison,
  contest,
  type Figures,
  type Pair,
  type Side,
  sidesOf,
} from './contest.ts';
import { type Contestant, type Server, start } from './contestant.ts';
import { cpuMicrosOf, familyCpuMicrosOf, machineCpuMicros } from './processes.ts';
import { type Schedule, sum } from './rounds.ts';

export type Sent = Figures & { readonly requests: number };

/** A load that is ready to run against one server. */
export interface Sender {
  /** One step of the warm-up. It returns whether the server is warm. */
  warm?(): Promise<boolean>;
  /** Runs after the warm-up of all sides. */
  begin?(): Promise<void>;
  /** Runs before each `send`, and is not measured. */
  prepare?(): Promise<unknown>;
  send(): Promise<Sent>;
  /** Runs after the last round, and returns figures that describe all runs together. */
  finish?(runs: readonly Figures[]): Promise<Figures>;
}

/**
 * It may write what it will read, which is not measured. `cleanup` runs after
 * the load's last run, before the server stops.
 */
export type Load = (server: Server, cleanup: AsyncDisposableStack) => Sender | Promise<Sender>;

/** `{ ...contestant, name, load }` takes a load of its own on the processes of that contestant. */
export type Entrant = Contestant & { readonly load?: Load };

export interface Row {
  readonly name: string;
  /** It may be absent only if every contestant has a load of its own. */
  readonly load?: Load;
  /** The contestants, in the pairs that are compared. One may be in several pairs. */
  readonly pairs: readonly Pair<Entrant>[];
  /** Each run gets processes that have just started. */
  readonly isCold?: boolean;
}

/** Microseconds of user and system time for each request, in all threads. */
export type Cpu = {
  /** Of the process that takes the load, which is usually the leader. */
  readonly cpuUs: number;
  /** Of all processes together. */
  readonly allCpuUs: number;
  /** Of the process that took the most. */
  readonly busiestCpuUs: number;
  /** Of the whole machine: also the load, and the kernel's threads, which finish asynchronous writes. */
  readonly machineCpuUs: number;
};

/** Makes one run. */
export async function measure<Result extends { readonly requests: number }>(
  server: Server,
  sender: Pick<Sender, 'prepare'> & { send(): Promise<Result> },
): Promise<Result & Cpu> {
  if (server.kind === 'nodes') await server.findLeader();
  await sender.prepare?.();
  const { pids } = server;
  const cpuOf = server.kind === 'postgres' ? familyCpuMicrosOf : cpuMicrosOf;
  const before = pids.map(cpuOf);
  const machineBefore = machineCpuMicros();
  const sent = await sender.send();
  const machineCpuUs = (machineCpuMicros() - machineBefore) / sent.requests;
  const each = pids.map((pid, at) => (cpuOf(pid) - before[at]!) / sent.requests);
  return {
    ...sent,
    cpuUs: each[0]!,
    allCpuUs: sum(each),
    busiestCpuUs: Math.max(...each),
    machineCpuUs,
  };
}

type WarmSide = Side & { readonly sender?: Sender };

async function warmUp(senders: readonly Sender[]): Promise<void> {
  for (let isWarm = false; !isWarm;) {
    isWarm = true;
    for (const sender of senders) if ((await sender.warm?.()) === false) isWarm = false;
  }
  for (const sender of senders) await sender.begin?.();
}

async function warmSide(
  name: string,
  server: Server,
  load: Load,
  cleanup: AsyncDisposableStack,
): Promise<WarmSide> {
  if (server.kind === 'nodes') await server.findLeader();
  const orders = new Set([`${server.ports}`]);
  const sender = await load(server, cleanup);
  return {
    name,
    sender,
    run: () => measure(server, sender).finally(() => orders.add(`${server.ports}`)),
    async finish(runs) {
      const totals = (await sender.finish?.(runs)) ?? {};
      if (server.kind === 'nodes') await server.findLeader();
      const hasNewLeader = orders.add(`${server.ports}`).size > 1;
      return hasNewLeader ? { totals, doubt: 'the leader changed' } : { totals };
    },
  };
}

const coldSide = (contestant: Contestant, load: Load): Side => ({
  name: contestant.name,
  async run() {
    await using server = await start(contestant);
    await using clients = new AsyncDisposableStack();
    return await measure(server, await load(server, clients));
  },
});

export async function measureRows(rows: readonly Row[], schedule: Schedule): Promise<Comparison[]> {
  await using cleanup = new AsyncDisposableStack();
  const running = new Map<Contestant['boot'], Server & AsyncDisposable>();
  const comparisons: Comparison[] = [];
  for (const [at, row] of rows.entries()) {
    const entrants = sidesOf(row.pairs);
    for (const entrant of row.isCold ? [] : entrants) {
      if (!running.has(entrant.boot)) running.set(entrant.boot, cleanup.use(await start(entrant)));
    }
    await using clients = new AsyncDisposableStack();
    const sides = new Map<Entrant, WarmSide>();
    for (const entrant of entrants) {
      const { name, boot, load = row.load! } = entrant;
      const side = row.isCold
        ? coldSide(entrant, load)
        : warmSide(name, running.get(boot)!, load, clients);
      sides.set(entrant, await side);
    }
    await warmUp([...sides.values()].flatMap(({ sender }) => sender ?? []));
    const pairs = row.pairs.map(
      ([above, below, limits = {}]) => [sides.get(above)!, sides.get(below)!, limits] as const,
    );
    comparisons.push(...(await contest(row.name, pairs, schedule)));
    await clients.disposeAsync();
    const later = rows.slice(at + 1).flatMap(({ pairs }) => sidesOf(pairs).map(({ boot }) => boot));
    for (const [boot, server] of running) {
      if (!later.includes(boot)) await server[Symbol.asyncDispose]();
    }
  }
  return comparisons;
}
