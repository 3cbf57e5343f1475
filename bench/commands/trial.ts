/**
 * Measures one load of one size on several servers.
 *
 * 1. In a *wave*, each connection sends one pipeline, and the next wave starts when all have their replies.
 * 2. A node warms up in slices, until V8 hardly compiles any more.
 * 3. The first server's last slice decides how many waves a run has. So all servers do the same work.
 * 4. Writing the data is not measured. A load that removes data gets it again before it runs out.
 */
import type { RespConnection } from '../../src/client/resp-connection.ts';
import { type RespReply, textOf } from '../../src/core/protocol/resp/client.ts';
import { addressOf, connect, type Server } from '../driver/contestant.ts';
import { idleMicrosOf, mainThreadMicrosOf } from '../driver/processes.ts';
import { inTurns } from '../driver/rounds.ts';
import { Connection, type Pipeline, pipelineOf } from './client.ts';
import { DATA, keyName, type Size, times } from './data.ts';
import type { Load } from './loads.ts';
import { cycleOf, requestOf } from './requests.ts';

/** The CPU time of the first server's main thread in a slice, and the number of runs of that length. */
export interface Effort {
  readonly ms: number;
  readonly rounds: number;
  /** The warm-up takes all its slices. Quiet workers may also mean that V8 has not begun to compile. */
  readonly isThorough?: boolean;
}

/** A node is warm when V8's workers take less than this share of a slice. They also collect garbage, so that may never be. */
const WARM = { WORKERS_SHARE: 0.25, SLICES_MAX: 5, TURNS: 5000 } as const;

const lastWordOf = (reply: RespReply): string =>
  reply.items.length > 0
    ? lastWordOf(reply.items.at(-1)!)
    : Buffer.from(reply.value ?? []).toString('latin1');

/** A server, and the data that it has. */
export class Stage implements Disposable {
  readonly server: Server;
  readonly control: RespConnection;
  /** The name and size of its data. Null: a load has changed that. */
  holds: string | null = null;
  lastReply = '';

  constructor(server: Server) {
    this.server = server;
    this.control = connect(addressOf(server));
  }

  async fill({ data }: Load, size: Size): Promise<void> {
    const wanted = `${data}, ${size.name}`;
    if (this.holds === wanted) return;
    // These two outlast FLUSHALL, and would slow later loads down. It is no fault if they do not exist.
    await this.control.pipeline([
      ['FT.DROPINDEX', 'goods'],
      ['INDEX', 'REMOVE', 'key:'],
    ]);
    const commands = [['FLUSHALL'], ...DATA[data](size)];
    const replies = await this.control.pipeline(commands);
    const error = replies
      .flatMap((reply) => [reply, ...reply.items])
      .find(({ kind }) => kind === '-');
    if (error !== undefined) throw new Error(`writing the data failed: ${textOf(error)}`);
    this.lastReply = lastWordOf(replies.at(-1)!);
    this.holds = wanted;
  }

  [Symbol.dispose](): void {
    this.control.close();
  }
}

/** V8 optimizes the steps of a turn only after thousands of turns, and a load has too few. */
export async function warmTurnsUp({ server, control }: Stage): Promise<void> {
  if (server.kind !== 'nodes') return;
  for (let n = 0; n < WARM.TURNS; n++) {
    const key = keyName(n % 100);
    await control.pipeline([
      ['HSET', key, `${n % 7}`, 'value'],
      ['HLEN', key],
      ['INCRBY', 'number', '1'],
    ]);
  }
}

/** Encodes each wave once, when it is first needed. */
class Waves {
  /** The requests of one wave, and the waves of one cycle. */
  readonly requests: number;
  readonly count: number;
  readonly #encoded = new Map<string, Pipeline[]>();
  readonly #load: Load;
  readonly #size: Size;

  constructor(load: Load, size: Size) {
    this.requests = Math.min(load.pipeline * size.connections, cycleOf(load, size));
    this.count = cycleOf(load, size) / this.requests;
    this.#load = load;
    this.#size = size;
  }

  at(wave: number, lastReply: string): Pipeline[] {
    const name = `${wave} ${/token|last-reply/.test(this.#load.template) ? lastReply : ''}`;
    const { pipeline } = this.#load;
    const requestsFrom = (first: number) =>
      times(pipeline, (n) => requestOf(this.#load, this.#size, first + n, lastReply)).flat();
    const pipelines =
      this.#encoded.get(name) ??
      times(this.requests / pipeline, (n) =>
        pipelineOf(requestsFrom(wave * this.requests + n * pipeline)),
      );
    this.#encoded.set(name, pipelines);
    return pipelines;
  }
}

/** Returns the CPU microseconds of a request, by stage and then by round. Rejects if a reply is a fault. */
export async function measureLoad(
  stages: readonly Stage[],
  load: Load,
  size: Size,
  { ms, rounds, isThorough }: Effort,
): Promise<number[][]> {
  using cleanup = new DisposableStack();
  const waves = new Waves(load, size);
  const sides = stages.map((stage) => {
    const open = () => cleanup.adopt(new Connection(addressOf(stage.server)), (it) => it.close());
    return { stage, connections: times(size.connections, open) };
  });
  const wavesPerFill = Number.isFinite(load.visitsMax) ? waves.count : Number.POSITIVE_INFINITY;

  async function run(
    { stage, connections }: (typeof sides)[number],
    goesOn: (sent: number) => boolean,
  ) {
    const pid = stage.server.pids[0]!;
    let [sent, micros] = [0, 0];
    do {
      await stage.fill(load, size);
      if (load.writes) stage.holds = null;
      micros -= (await idleMicrosOf(pid)).all;
      do {
        const pipelines = waves.at(sent++ % waves.count, stage.lastReply);
        await Promise.all(pipelines.map((pipeline, n) => connections[n]!.send(pipeline)));
      } while (sent % wavesPerFill !== 0 && goesOn(sent));
      micros += (await idleMicrosOf(pid)).all;
    } while (goesOn(sent));
    return { sent, cpuUs: micros / (sent * waves.requests) };
  }

  await stages[0]!.fill(load, size);
  for (let wave = 0; wave < waves.count; wave++) waves.at(wave, stages[0]!.lastReply);
  /** Returns the number of waves in the last slice. */
  async function warmUp(side: (typeof sides)[number]): Promise<number> {
    const pid = side.stage.server.pids[0]!;
    // Valkey compiles nothing, so one wave warms it up.
    if (side.stage.server.kind !== 'nodes') return (await run(side, () => false)).sent;
    const limit = mainThreadMicrosOf(pid) + WARM.SLICES_MAX * 1000 * ms;
    for (;;) {
      const [end, before] = [
        mainThreadMicrosOf(pid) + 1000 * ms,
        (await idleMicrosOf(pid)).workers,
      ];
      const { sent } = await run(side, () => mainThreadMicrosOf(pid) < end);
      const isCompiled =
        (await idleMicrosOf(pid)).workers - before < WARM.WORKERS_SHARE * 1000 * ms;
      if ((isCompiled && !isThorough) || mainThreadMicrosOf(pid) >= limit) return sent;
    }
  }

  const sent = await warmUp(sides[0]!);
  for (const side of sides.slice(1)) await warmUp(side);
  return await inTurns(sides, { rounds }, async (side) => (await run(side, (n) => n < sent)).cpuUs);
}
