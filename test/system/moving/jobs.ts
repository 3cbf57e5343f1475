/** BullMQ with default settings moves from Redis to one group and on to twelve while it works, beside many other keys. */
import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import type { Address } from '../../../src/client/address.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import type { Started } from '../harness/programs.ts';
import { ask, PATIENCE_MS } from '../harness/redis-server.ts';
import { IS_SHORT, sized } from '../harness/size.ts';
import { CLIENTS, installPackages } from '../redis/install.ts';
import { withMaster } from './following.ts';
import { grownShape, Move } from './move.ts';

const FILLING = "for n = 1, ARGV[1] do redis.call('SET', 'cache:' .. n, 'value ' .. n) end";

/** The program test/redis-clients/moving-jobs.mjs. */
class Jobs {
  readonly #program: Started;
  readonly #lines: AsyncIterator<string>;

  constructor(fixture: Fixture) {
    this.#program = fixture.start([process.execPath, 'moving-jobs.mjs'], {
      cwd: CLIENTS,
      input: null,
    });
    this.#lines = createInterface(this.#program.child.stdout)[Symbol.asyncIterator]();
  }

  async start({ port }: Address): Promise<void> {
    assert.equal(await this.#tell(`start ${port}`), 'started');
  }

  /** Stops, lets `cutOver` run, and starts at the new address. Returns the pause in milliseconds. */
  async moveTo(address: Address, cutOver: () => Promise<unknown>): Promise<number> {
    const since = performance.now();
    assert.equal(await this.#tell('stop'), 'stopped');
    await cutOver();
    await this.start(address);
    return Math.round(performance.now() - since);
  }

  /** Demands that every job has run once. */
  async end(): Promise<string> {
    const outcome = await this.#tell('end');
    await this.#program.succeed();
    return outcome;
  }

  async #tell(line: string): Promise<string> {
    this.#program.child.stdin.write(`${line}\n`);
    return (await this.#lines.next()).value ?? `it has ended: ${this.#program.stderr}`;
  }
}

/** The short size has lone nodes. It does not compare, which chases the jobs for long on a busy machine. */
export async function moveJobs(fixture: Fixture): Promise<string> {
  const [size, otherKeys] = [sized(1, 3), sized(5000, 50_000, 1_000_000)];
  await installPackages();
  const jobs = new Jobs(fixture);
  const moveOn = async (move: Move, cluster: Cluster): Promise<number> => {
    await move.follow(PATIENCE_MS + otherKeys / 2);
    if (!IS_SHORT) assert.match(await move.step('--compare'), /; 0 differ/);
    const pauseMs = await jobs.moveTo(cluster.address(1), () => move.step('--cut-over'));
    assert.equal(await move.ended(), 0, move.said);
    return pauseMs;
  };
  const first = await fixture.cluster({ size });
  const firstMs = await withMaster(fixture.folder, {}, async (redis) => {
    await ask(redis, 'EVAL', FILLING, '0', `${otherKeys}`);
    using move = new Move(redis, first);
    await jobs.start(redis);
    assert.match(await move.step('--check'), /all keys can move/);
    return await moveOn(move, first);
  });
  const second = await fixture.cluster(grownShape(size));
  using move = new Move(first, second);
  const secondMs = await moveOn(move, second);
  const outcome = await jobs.end();
  assert.ok(Number(await ask(second.address(1), 'DBSIZE')) > otherKeys);
  return `${outcome} beside ${otherKeys} keys; writers paused for ${firstMs} and ${secondMs} ms`;
}
