/**
 * All libraries compete for one lock while leaders are killed and holders are paused past their time.
 * Each holder appends its token to a list with guarded writes. The tokens in that list must never fall.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { PATIENT } from '../../../clients/conformance/runner/corpus.ts';
import { brief, type Client, type Driver } from '../../../clients/conformance/runner/driver.ts';
import { until } from '../../../clients/conformance/runner/script.ts';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import type { Fixture } from '../harness/fixture.ts';
import { SIZE } from '../harness/size.ts';
import { killLeaders } from './counters.ts';
import { startDrivers } from './drivers.ts';
import { addressesOf } from './operator.ts';

const TTL_MS = 1500;
const WRITES = 5;
const [LOCK, LIST] = ['contest', 'contest tokens'];
const LOST = 'LEASE_LOST not-applied';

export async function locks(fixture: Fixture): Promise<string> {
  const cluster = await fixture.cluster();
  const addresses = addressesOf(cluster);
  const referee = new ApexClient(addresses, PATIENT);
  fixture.defer(() => referee.close());
  const contest = new Contest(referee);
  const holders = await Promise.all(
    (await startDrivers(fixture)).map(async (driver) => ({
      driver,
      client: await driver.open(addresses, { timeoutMs: PATIENT.timeoutMs }),
      turns: 0,
      pauses: 0,
    })),
  );
  // One more, which is never paused, so that a single library has a rival too.
  const playing = Promise.all([contest.rival(), ...holders.map((it) => contest.play(it))]);
  const troubles = async () => {
    const kills = await killLeaders(cluster);
    await until(
      'all have held the lock',
      () => contest.pauses > 0 && holders.every(({ turns }) => turns > 0),
    );
    if (SIZE !== 'short') await until('all were paused', () => holders.every((it) => it.pauses));
    return kills;
  };
  const kills = await Promise.race([troubles(), playing]).finally(() => contest.end());
  await playing;
  for (const { driver, turns, pauses } of holders) {
    console.log(`  ${driver.name} held the lock ${turns} times, and was paused in ${pauses}`);
  }
  const tokens = ((await referee.call(['LRANGE', LIST, 0, -1])) as string[]).map(Number);
  assert.equal(
    tokens.findIndex((token, at) => token < (tokens[at - 1] ?? 0)),
    -1,
  );
  const found = Map.groupBy(tokens, (token) => token);
  for (const [token, count] of contest.writes) assert.equal(found.get(token)?.length ?? 0, count);
  return `${tokens.length} guarded writes of ${contest.writes.size} holders, ${kills} leaders killed`;
}

interface Holder {
  readonly driver: Driver;
  readonly client: Client;
  turns: number;
  pauses: number;
}

class Contest {
  /** The acknowledged writes of each token. */
  readonly writes = new Map<number, number>();
  pauses = 0;
  readonly #referee: ApexClient;
  #highest = 0;
  #pauseAt = 0;
  #isPausing = false;
  #isEnding = false;

  constructor(referee: ApexClient) {
    this.#referee = referee;
  }

  end(): void {
    this.#isEnding = true;
  }

  /** A paused holder needs a successor. */
  get #isOver(): boolean {
    return this.#isEnding && !this.#isPausing;
  }

  async rival(): Promise<void> {
    while (!this.#isOver) {
      const floor = this.#highest;
      const lease = await this.#referee.lock(LOCK, { ttlMs: TTL_MS });
      this.#granted(lease.token, floor);
      await lease.release().catch(() => false);
      await sleep(TTL_MS / 3);
    }
  }

  async play(holder: Holder): Promise<void> {
    const { client } = holder;
    while (!this.#isOver) {
      const floor = this.#highest;
      const token = await client.must<number>({ op: 'lock', key: LOCK, ttlMs: TTL_MS });
      this.#granted(token, floor);
      holder.turns++;
      for (let writes = 0; writes < WRITES && (await this.#write(client, token));) writes++;
      // Pauses take turns among the libraries.
      const isDue = performance.now() >= this.#pauseAt + holder.pauses * 300;
      if (isDue && !this.#isPausing && !this.#isEnding) await this.#pause(holder, token);
      // A release that a failover outlasts fails, and the lock expires.
      await client.start({ op: 'release' });
      await sleep(100);
    }
  }

  #granted(token: number, floor: number): void {
    assert(token > floor && !this.writes.has(token), `the token ${token} follows ${floor}`);
    this.#highest = Math.max(this.#highest, token);
    this.writes.set(token, 0);
  }

  async #write(client: Client, token: number): Promise<boolean> {
    const answer = await client.start({ op: 'guardedCall', words: ['RPUSH', LIST, `${token}`] });
    if (answer.error === undefined) this.writes.set(token, this.writes.get(token)! + 1);
    else assert.equal(brief(answer), LOST, answer.error.message);
    return answer.error === undefined;
  }

  async #pause(holder: Holder, token: number): Promise<void> {
    const { driver, client } = holder;
    this.#isPausing = true;
    const interrupted = this.#write(client, token);
    driver.signal('SIGSTOP');
    try {
      await until('another holds the lock', () => this.#highest > token);
      // The library will not even send a late write. This one has been on its way all the time.
      const late = [
        ['LEASE', 'GUARD', LOCK, token],
        ['RPUSH', LIST, token],
      ];
      assert.match(`${(await this.#referee.callAll(late))?.[1]}`, /NOLEASE/);
      const told = [
        client.expect({ op: 'held' }, false),
        this.#write(client, token).then((it) => assert(!it)),
      ];
      driver.signal('SIGCONT');
      await Promise.all([interrupted, ...told]);
    } finally {
      driver.signal('SIGCONT');
      [this.#isPausing, this.#pauseAt] = [false, performance.now() + TTL_MS / 2];
    }
    holder.pauses++;
    this.pauses++;
  }
}
