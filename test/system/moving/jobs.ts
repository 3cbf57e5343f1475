/** BullMQ with default settings moves from Redis to one group and on to twelve while it works, beside many other keys. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Address } from '../../../src/client/address.ts';
import type { Cluster } from '../harness/cluster.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { CLIENTS, installPackages } from '../redis/install.ts';
import { ask, withMaster } from './following.ts';
import { grownShape, Move, withCluster } from './move.ts';

const FILLING = "for n = 1, ARGV[1] do redis.call('SET', 'other:' .. n, 'value ' .. n) end";

/** The program test/redis-clients/moving-jobs.mjs. */
export class Jobs implements Disposable {
  readonly #child = spawn(process.execPath, ['moving-jobs.mjs'], {
    cwd: CLIENTS,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  readonly #ended = once(this.#child, 'close');
  readonly #lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();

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
    assert.equal((await this.#ended)[0], 0, outcome);
    return outcome;
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }

  async #tell(line: string): Promise<string> {
    this.#child.stdin.write(`${line}\n`);
    return (await this.#lines.next()).value ?? 'it has ended';
  }
}

/** The short form has lone nodes. It does not compare, which chases the jobs for long on a busy machine. */
export async function moveJobs(folder: string, otherKeys: number, isShort: boolean) {
  const size = isShort ? 1 : 3;
  await installPackages();
  using jobs = new Jobs();
  const moveOn = async (move: Move, cluster: Cluster): Promise<number> => {
    await move.follow(PATIENCE_MS + otherKeys / 2);
    if (!isShort) assert.match(await move.step('--compare'), /; 0 differ/);
    const pauseMs = await jobs.moveTo(cluster.address(1), () => move.step('--cut-over'));
    assert.equal(await move.ended(), 0, move.said);
    return pauseMs;
  };
  return await withCluster(folder, { size, groups: 1 }, async (first) => {
    const firstMs = await withMaster(folder, {}, async (redis) => {
      await ask(redis, 'EVAL', FILLING, '0', `${otherKeys}`);
      using move = new Move(redis, first);
      await jobs.start(redis);
      assert.match(await move.step('--check'), /all keys can move/);
      return await moveOn(move, first);
    });
    return await withCluster(folder, grownShape(size), async (second) => {
      using move = new Move(first, second);
      const secondMs = await moveOn(move, second);
      const outcome = await jobs.end();
      assert.ok(Number(await ask(second.address(1), 'DBSIZE')) > otherKeys);
      return `${outcome} beside ${otherKeys} keys; writers paused for ${firstMs} and ${secondMs} ms`;
    });
  });
}
