/** What a seed draws beside its store: the target's limits, and what users do before, during and after the copy. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Stream } from '../../../sim/world/streams.ts';
import { Client, Refused } from './client.ts';
import type { Rule } from './judge.ts';
import { SERIALS } from './reading.ts';
import type { Host } from './store.ts';

/** The cached keys fit into neither of the small limits. */
export const TARGET_LIMITS = {
  'a small cache-size': 'cache-size 4096',
  'a small maxmemory': 'maxmemory 16384',
  'an ample cache-size': 'cache-size 33554432',
} as const;

/** A hash in the form that ACL LIST shows. Hashing a password would cost more than the rest of the seed. */
export const passwordOf = (digit: number): string =>
  `#$scrypt$ln=15,r=8,p=3$${'A'.repeat(22)}$${digit}${'A'.repeat(42)}`;

const SHARED_USER = `ACL SETUSER shared on ${passwordOf(1)} ~* +@read`;
export const USER_CHANGES = {
  'a changed password': `ACL SETUSER shared resetpass ${passwordOf(2)}`,
  'a withdrawn right': 'ACL SETUSER shared resetkeys ~app:*',
  'a removed user': 'ACL DELUSER shared',
} as const;

export interface Hazards {
  readonly limit: keyof typeof TARGET_LIMITS | null;
  /** Whether a worker waits for jobs at the target while the tool runs. */
  readonly worker: boolean;
  readonly lock: boolean;
  readonly user: keyof typeof USER_CHANGES | null;
  /** Whether the source is flushed while the tool runs. */
  readonly flush: boolean;
}

const namesOf = <Table extends object>(table: Table) => Object.keys(table) as (keyof Table)[];

/** Draws the same numbers whichever hazards the route has. */
export function drawHazards(stream: Stream, possible: readonly (keyof Hazards)[]): Hazards {
  const has = (name: keyof Hazards) => stream.permille(500) && possible.includes(name);
  const [limit, user] = [stream.pick(namesOf(TARGET_LIMITS)), stream.pick(namesOf(USER_CHANGES))];
  return {
    limit: has('limit') ? limit : null,
    worker: has('worker'),
    lock: has('lock'),
    user: has('user') ? user : null,
    flush: has('flush'),
  };
}

export const namesIn = ({ limit, worker, lock, user, flush }: Hazards): string[] =>
  [limit, worker && 'a waiting worker', lock && 'a held lock', user, flush && 'a flush'].filter(
    (it) => typeof it === 'string',
  );

export const HAZARD_NAMES = [
  ...namesOf(TARGET_LIMITS),
  ...namesOf(USER_CHANGES),
  ...namesIn({ limit: null, worker: true, lock: true, user: null, flush: true }),
];

const [QUEUE, LOCK] = ['work:queue', 'work:lock'];
const JOBS = SERIALS.slice(0, 24);
/** The worker leaves some jobs, because a tool cannot tell an emptied queue from an evicted one. */
const TAKEN = JOBS.slice(0, 8);
const jobOf = (id: number | string): string => `spread:job:${id}`;
const grantTo = (owner: string): string => `LEASE GRANT ${LOCK} 3600000 OWNER ${owner}`;

/** Writes what the hazards need in a source. Returns the token of the lock, or null. */
export async function addHazards({ client }: Host, { limit, worker, lock }: Hazards) {
  const commands = [
    ...(limit ? JOBS.map((n) => `SET cache:kept:${n} ${'k'.repeat(1000)}`) : []),
    ...(worker ? JOBS.flatMap((n) => [`HSET ${jobOf(n)} id ${n}`, `RPUSH ${QUEUE} ${n}`]) : []),
  ];
  await Promise.all(commands.map((it) => client.call(it)));
  return lock ? `${await client.call(grantTo('holder'))}` : null;
}

/** Gives a site the user that both sides have, as an operator does who sets them up alike. */
export const addSharedUser = ({ client }: Host) => client.call(SHARED_USER);

/** A standby that has caught up admits the user only as its source does. */
export async function demandSameUser(source: Host, standby: Host): Promise<void> {
  const lineAt = async ({ client }: Host) =>
    (await client.call<string[]>('ACL LIST')).find((it) => it.startsWith('user shared '));
  const [there, here] = [await lineAt(source), await lineAt(standby)];
  assert(here === there, `The standby still admits\n  ${here}\nbut its source has\n  ${there}`);
}

/** Nobody else gets a lock that was held. Its token stays valid only if the path carries leases. */
export async function demandLocked({ client }: Host, token: string, rule: Rule): Promise<void> {
  const carriage = rule({ part: 'leased keys', type: 'lease', name: LOCK, value: '' });
  if (carriage !== 'carried' && carriage !== 'ended') return;
  const [rival, renewal] = await client.offer([
    grantTo('rival'),
    `LEASE RENEW ${LOCK} ${token} 3600000`,
  ]);
  assert(
    rival === null,
    `The status was 0, but a rival got ${JSON.stringify(rival)} for the lock.`,
  );
  assert(
    (renewal === 'OK') === (carriage === 'carried'),
    `The lock is ${carriage}, but its holder's renewal got ${JSON.stringify(renewal)}.`,
  );
}

/** Pops ids and reads their jobs, as RQ does. It tries again while the site refuses it. */
export class Worker {
  readonly #client: Client;
  readonly #taken: string[] = [];
  readonly #dropped: string[] = [];
  readonly #working: Promise<void>;
  #isOpen = false;

  constructor({ client }: Host) {
    this.#client = new Client(client.port);
    this.#working = this.#work();
    this.#working.catch(() => {});
  }

  async #work(): Promise<void> {
    while (this.#taken.length < TAKEN.length) {
      const wasOpen = this.#isOpen;
      const [popped] = await this.#client.offer([`BLPOP ${QUEUE} 0.5`]);
      if (Array.isArray(popped)) {
        const id = `${popped[1]}`;
        this.#taken.push(id);
        const [job] = await this.#client.offer([`HGET ${jobOf(id)} id`]);
        if (job !== id) this.#dropped.push(id);
      } else if (wasOpen) return;
      else if (popped instanceof Refused) await sleep(100);
    }
  }

  /** Call it when the tool has ended. It puts the ids back, so that the site can be compared. */
  async finish(): Promise<void> {
    this.#isOpen = true;
    await this.#working;
    const dropped = this.#dropped.join(', ');
    assert(dropped === '', `The status was 0, but a worker got the ids ${dropped} without jobs.`);
    assert.deepEqual(this.#taken, TAKEN.map(String), `A worker got the ids [${this.#taken}].`);
    await this.#client.call(['LPUSH', QUEUE, ...this.#taken.toReversed()]);
    await this.#client.end();
  }
}
