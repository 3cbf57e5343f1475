/**
 * `npm run bench -- path`: the CPU cost of a request inside the node, without sockets and disks.
 *
 * 1. It counts the thread's CPU time in the leader's turns, including their inputs. It excludes
 *    building requests, reading replies, disks and followers.
 * 2. All connections deliver a batch in one turn. The next batch follows the last reply.
 * 3. Two checkouts alternate in one process, a few batches at a time, so noise affects both. The
 *    result is the median ratio of adjacent rounds.
 * 4. A last round is profiled and split by the steps of the turn (src/node/turn.ts). Profiling adds
 *    overhead, so only the shares are meaningful.
 */
import { Session } from 'node:inspector/promises';
import { inTurns, median, type Ratio, ratioOf } from '../driver/rounds.ts';
import { type CpuProfile, microsUnder } from '../node/cpu-profile.ts';
import { PathRequests, type PathShape } from './requests.ts';
import { loadTree, PathWorld } from './world.ts';

export interface PathPlan {
  /** Checkouts: the first is measured, and an optional second is the baseline. */
  readonly trees: readonly string[];
  readonly nodes: number;
  readonly shape: PathShape;
  readonly rounds: number;
  /** Requests per round and tree. */
  readonly operations: number;
}

export interface PathFinding {
  readonly nodes: number;
  readonly shape: PathShape;
  /** CPU of an operation in nanoseconds, by tree: the median of its rounds. */
  readonly nsPerOp: readonly number[];
  /** The same by tree and then by round. */
  readonly runs: readonly (readonly number[])[];
  /** The first tree ÷ the second. It is null without a second. */
  readonly ratio: Ratio | null;
  /** The leader's turns per batch. */
  readonly turnsPerBatch: number;
  /** Nanoseconds per operation in the first tree, by step of the turn. */
  readonly stages: readonly { readonly name: string; readonly nsPerOp: number }[];
}

const WARM_UP_BATCHES = 300;
const TURN = 'turn src/node/turn.ts';

class Contender {
  readonly #world: PathWorld;
  readonly #requests: PathRequests;
  micros = 0;
  turns = 0;

  private constructor(world: PathWorld, requests: PathRequests) {
    this.#world = world;
    this.#requests = requests;
    for (const connection of requests.connections) {
      const event = { kind: 'connected', connection, address: 'bench' } as const;
      world.hand(world.leader, event);
    }
    world.step();
  }

  /** Writes every key and warms up. */
  static async ready(tree: string, { nodes, shape }: PathPlan): Promise<Contender> {
    const world = new PathWorld(await loadTree(tree), nodes);
    const filling = new PathRequests({ ...shape, kind: 'put', isSequential: true }, 1);
    new Contender(world, filling).#run(Math.ceil(shape.keys / filling.batchSize));
    const contender = new Contender(world, new PathRequests(shape, 1 + shape.connections));
    contender.#run(WARM_UP_BATCHES);
    return contender;
  }

  /** Returns the nanoseconds for each request. */
  round(operations: number): number {
    const batches = Math.ceil(operations / this.#requests.batchSize);
    this.micros = 0;
    this.turns = 0;
    this.#run(batches);
    this.turns /= batches;
    return (this.micros * 1000) / (batches * this.#requests.batchSize);
  }

  #run(batches: number): void {
    for (let batch = 0; batch < batches; batch++) this.#batch();
  }

  /** Delivers a batch and runs turns until it is answered. */
  #batch(): void {
    const { leader } = this.#world;
    for (const { connection, bytes } of this.#requests.next()) {
      this.#world.hand(leader, { kind: 'received', connection, bytes });
    }
    while (!this.#requests.isAnswered) {
      this.#world.step((turn) => this.#measure(turn));
      for (const { bytes } of leader.replies.splice(0)) this.#requests.answer(bytes);
    }
  }

  #measure(turn: () => void): void {
    const before = process.threadCpuUsage();
    turn();
    const { user, system } = process.threadCpuUsage(before);
    this.micros += user + system;
    this.turns++;
  }
}

async function profiled(work: () => void): Promise<CpuProfile> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.start');
  work();
  const { profile } = await session.post('Profiler.stop');
  session.disconnect();
  return profile as CpuProfile;
}

export async function runPath(plan: PathPlan): Promise<PathFinding> {
  const contenders: Contender[] = [];
  for (const tree of plan.trees) contenders.push(await Contender.ready(tree, plan));
  const runs = await inTurns(contenders, plan, (contender) => contender.round(plan.operations));
  const nsPerOp = runs.map(median);
  const ratio = ratioOf(runs[0]!, runs[1] ?? []);
  const first = contenders[0]!;
  const micros = microsUnder(await profiled(() => first.round(plan.operations * 4)), TURN);
  const { nodes, shape } = plan;
  const stages = stagesOf(micros, nsPerOp[0]!);
  return { nodes, shape, nsPerOp, runs, ratio, turnsPerBatch: first.turns, stages };
}

/** Shares of the total. Those below 1 % are omitted. */
function stagesOf(micros: Readonly<Record<string, number>>, nsPerOp: number) {
  const total = Object.values(micros).reduce((sum, spent) => sum + spent, 0);
  return Object.entries(micros)
    .map(([name, spent]) => ({ name, nsPerOp: (nsPerOp * spent) / total }))
    .filter((stage) => stage.nsPerOp * 100 >= nsPerOp)
    .sort((left, right) => right.nsPerOp - left.nsPerOp);
}
