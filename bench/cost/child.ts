/**
 * The process that counts one cluster's costs. Its argument is a `ChildPlan`, and it prints its
 * `Cost`s, both as JSON.
 *
 * A figure leaves out what comes only now and then. Its windows lie between two rounds of the nodes'
 * timers, and the cheapest counts, so a table that grows in one of them does not.
 */
import { Counters, type Counts, type Window } from './counters.ts';
import { COST_LOADS, type CostLoad } from './loads.ts';
import { type ChildPlan, type Cost, totalOf } from './run.ts';
import { CostWorld } from './world.ts';

const WINDOWS = { bytes: 3, calls: 2 };
/** Timers ring between them, so that V8 optimizes the code for such turns too. */
const WARM_UP_PARTS = 10;

const plan: ChildPlan = JSON.parse(process.argv[2]!);
const world = await CostWorld.boot(plan.tree, plan.nodes, plan.folder);
const counters = new Counters(plan.tree);
const batchesSent = new Map<CostLoad, number>();

/** Writes what the load's next batches need, and returns the function that sends them. */
async function prepare(load: CostLoad, count: number): Promise<Window> {
  const from = batchesSent.get(load) ?? 0;
  batchesSent.set(load, from + count);
  for (const batch of load.before(from, from + count)) await world.run(batch);
  const batches = Array.from({ length: count }, (_, at) => load.batch(from + at));
  return async () => {
    for (const batch of batches) await world.run(batch);
  };
}

async function warmUp(load: CostLoad): Promise<void> {
  for (let part = 0; part < WARM_UP_PARTS; part++) {
    const send = await prepare(load, load.warmUpBatches / WARM_UP_PARTS);
    await world.runTimers();
    await send();
  }
}

/** For one request. */
async function count(load: CostLoad, what: keyof typeof WINDOWS): Promise<Counts> {
  // Some periodic work has no timer, and waits for the next turn.
  const leadIn = await prepare(load, 1);
  const windows: Window[] = [];
  while (windows.length < WINDOWS[what]) windows.push(await prepare(load, load.windowBatches));
  await world.runTimers();
  await leadIn();
  const counted = await counters[what](windows);
  const [least] = counted.sort((left, right) => totalOf(left) - totalOf(right));
  const requests = load.requests * load.windowBatches;
  return Object.fromEntries(Object.entries(least!).map(([name, all]) => [name, all / requests]));
}

const loads = COST_LOADS.filter(({ name }) => plan.loads.includes(name));
const bytes: Counts[] = [];
for (const load of loads) {
  await warmUp(load);
  bytes.push(await count(load, 'bytes'));
}
await counters.startCalls();
const costs: Cost[] = [];
for (const [at, load] of loads.entries()) {
  const calls = await count(load, 'calls');
  costs.push({ load: load.name, nodes: plan.nodes, calls, bytes: bytes[at]! });
}
process.stdout.write(JSON.stringify(costs), () => process.exit(0));
