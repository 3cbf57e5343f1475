/**
 * Each library publishes numbers and subscribes to them, over TLS and with a login, while its node
 * is killed. Numbers must come once and in order, and every hole must be announced.
 */
import assert from 'node:assert/strict';
import { PATIENT } from '../../../clients/conformance/runner/corpus.ts';
import type { Client } from '../../../clients/conformance/runner/driver.ts';
import {
  message,
  publish,
  RECEIVE,
  subscribe,
  until,
} from '../../../clients/conformance/runner/script.ts';
import type { Fixture } from '../harness/fixture.ts';
import { startDrivers, withEach } from './drivers.ts';
import { addressesOf, restart, setUser } from './operator.ts';

const IN_A_ROW = 20;

export async function pubsub(fixture: Fixture): Promise<string> {
  const drivers = await startDrivers(fixture);
  const cluster = await fixture.cluster({ tls: 'require' });
  const tls = { caFile: cluster.authority.ca };
  await setUser(cluster, { tls }, 'app', 'on >secret &app:* ~app:* +@all -@admin');
  const leader = await cluster.untilLeader();
  const [first] = addressesOf(cluster).splice(leader - 1, 1);
  const addresses = [...new Set([first!, ...addressesOf(cluster)])];
  const options = { ...PATIENT, tls, user: 'app', password: 'secret' };
  const clients = await Promise.all(drivers.map((driver) => driver.open(addresses, options)));
  for (const [at, client] of clients.entries()) {
    await fixture.step(`${drivers[at]!.name}: patterns, and the rights on channels`, async () => {
      await client.expect(subscribe(['other']), 'FORBIDDEN not-applied');
      await client.expect(publish('other', ''), 'FORBIDDEN not-applied');
      await client.must(subscribe([], ['app:*']));
      // An election may end the connection.
      for (let item: unknown = 'gap'; item === 'gap';) {
        assert.equal(typeof (await client.must(publish(`app:${at}`, 'é'))), 'number');
        item = await client.must(RECEIVE);
        if (item !== 'gap') assert.deepEqual(item, message(`app:${at}`, 'é', 'app:*'));
      }
      await client.must({ op: 'unsubscribe' });
    });
  }
  await withEach(drivers, (_, at) => coordinate(clients[at]!, `app:${at}:`));
  const streams = clients.map((client, at) => new Stream(client, `app:numbers ${at}`));
  const untilFlowing = () => until('numbers arrive', () => streams.every((it) => it.isFlowing));
  await untilFlowing();
  for (const stream of streams) stream.expectGap();
  // Every subscriber is at one of them.
  for (const id of [leader, ...cluster.others(leader)]) {
    await restart(cluster, id, 'SIGKILL');
    if (streams.every((it) => it.gaps > 0)) break;
  }
  await untilFlowing();
  await withEach(drivers, (_, at) => streams[at]!.stop());
  return `gaps announced: ${streams.map(({ gaps }) => gaps).join(', ')}`;
}

/** Watches, mirrors and locks, and the rights on keys. */
async function coordinate(client: Client, prefix: string): Promise<void> {
  for (const call of [
    { op: 'watch', prefix: '' },
    { op: 'mirror', prefix: 'other' },
    { op: 'lock', key: 'other' },
  ]) {
    await client.expect(call, 'FORBIDDEN not-applied');
  }
  await client.must({ op: 'mirror', prefix });
  await client.must({ op: 'lock', key: `${prefix}lock`, ttlMs: PATIENT.timeoutMs });
  await client.expect({ op: 'guardedPut', key: 'other', value: '' }, 'FORBIDDEN not-applied');
  await client.must({ op: 'attach', key: `${prefix}key`, value: '' });
  const entry = () => client.must({ op: 'mirrorGet', key: `${prefix}key` });
  await until('the mirror has the key', async () => (await entry()) !== null);
  await client.expect({ op: 'release' }, true);
  await until('the key went with its lease', async () => (await entry()) === null);
  await client.must({ op: 'unmirror' });
}

class Stream {
  gaps = 0;
  #inARow = 0;
  #isOver = false;
  readonly #ended: Promise<unknown>;

  constructor(client: Client, channel: string) {
    this.#ended = this.#run(client, channel);
    this.#ended.catch(() => {
      this.#isOver = true;
    });
  }

  get isFlowing(): boolean {
    return this.#isOver || this.#inARow >= IN_A_ROW;
  }

  expectGap(): void {
    [this.gaps, this.#inARow] = [0, Number.NEGATIVE_INFINITY];
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#ended;
  }

  async #run(client: Client, channel: string): Promise<void> {
    await client.must(subscribe([channel]));
    let isReceiving = true;
    const receiving = this.#receive(client).finally(() => {
      isReceiving = false;
    });
    receiving.catch(() => {});
    for (let number = 1; isReceiving; number++) await client.must(publish(channel, `${number}`));
    await receiving;
  }

  async #receive(client: Client): Promise<void> {
    let [last, isAfterGap] = [0, false];
    while (!this.#isOver) {
      const item = await client.must<'gap' | { data: string }>(RECEIVE);
      if (item === 'gap') [this.gaps, this.#inARow] = [this.gaps + 1, 0];
      else {
        const number = Number(`${Buffer.from(item.data, 'hex')}`);
        assert(isAfterGap ? number > last : number === last + 1, `${number} follows ${last}`);
        [last, this.#inARow] = [number, this.#inARow + 1];
      }
      isAfterGap = item === 'gap';
    }
    await client.must({ op: 'unsubscribe' });
  }
}
