/**
 * Ten clients share one lock with a time to live, while leaders are killed.
 *
 * A holder writes under the lock's revision, then releases the lock. Some holders first pause until
 * the lock has expired. Ten more clients share a second lock through the same kills, and release it
 * with a plain DEL. They must remove another's lock: that shows that the checks can fail.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ApexClient, ApexError } from '../../../../clients/js/apex_kv.mjs';
import { CheckFailed, demand } from '../../harness/verdict.ts';
import { type LockEvent, lockViolations } from '../lock-history.ts';
import type { Scenario, Stage } from '../scenario.ts';

const CLIENTS = 10;
const TTL_MS = 300;
const PAUSE_EVERY = 5;
const RETRY_MS = 20;
const KILL_EVERY_MS = 1500;
const CALL_WITHIN_MS = 60_000;
/** The runs go on beyond their time until each has had this many kills and contested late releases. */
const KILLS_MIN = 2;
const CONTESTED_MIN = 3;
const OVERTIME_MS_MAX = 120_000;

type Release = 'conditional' | 'plain';

export const lock: Scenario = {
  name: 'lock',
  about: 'ten clients share a lock that expires, while leaders are killed',
  cluster: 'direct',
  async run(stage) {
    const [sound, flawed] = [new LockRun('conditional'), new LockRun('plain')];
    const [kills] = await Promise.all([
      killLeaders(stage, [sound, flawed]),
      sound.complete(stage),
      flawed.complete(stage),
    ]);
    const [violation] = lockViolations(sound.events);
    demand(violation === undefined, `${violation?.detail}`);
    const violations = lockViolations(flawed.events);
    const other = violations.find(({ kind }) => kind !== 'removed');
    demand(other === undefined, `${other?.detail}`);
    demand(violations.length > 0, "the check missed that late releases removed others' locks");
    return [
      `${kills} leaders killed, ${sound.figures}`,
      `with a plain DEL: ${violations.length} violations, such as: ${violations[0]?.detail}`,
    ];
  },
};

/** Ends the runs, also when one of them fails. Returns the number of kills. */
async function killLeaders({ cluster, load, lockMs }: Stage, runs: LockRun[]): Promise<number> {
  const endsAt = performance.now() + lockMs;
  let kills = 0;
  const hasSeenEnough = () => kills >= KILLS_MIN && runs.every((run) => run.isContested);
  try {
    while (!runs.some((run) => run.isOver) && (performance.now() < endsAt || !hasSeenEnough())) {
      demand(performance.now() < endsAt + OVERTIME_MS_MAX, "late releases meet no other's lock");
      await sleep(KILL_EVERY_MS);
      const leader = await cluster.untilLeader();
      await cluster.end(leader, 'SIGKILL');
      kills++;
      await cluster.bringBack(leader);
      load.work();
    }
  } finally {
    for (const run of runs) run.isOver = true;
  }
  return kills;
}

class LockRun {
  readonly events: LockEvent[] = [];
  isOver = false;
  readonly #release: Release;
  readonly #key: string;
  readonly #counter: string;
  #taken = 0;
  #written = 0;
  #lateWrites = 0;
  #contested = 0;

  constructor(release: Release) {
    this.#release = release;
    this.#key = `lock.${release}`;
    this.#counter = `lock.${release}.writes`;
  }

  /** The clients contend until `isOver` is set. */
  async complete({ cluster }: Stage): Promise<void> {
    const addresses = cluster.ids.map((id) => cluster.address(id));
    const clients = Array.from(
      { length: CLIENTS },
      () => new ApexClient(addresses, { timeoutMs: CALL_WITHIN_MS }),
    );
    try {
      await Promise.all(clients.map((client, at) => this.#contend(client, `client ${at + 1}`)));
      const counted = Number(await clients[0]!.get(this.#counter));
      demand(counted === this.#written, `${this.#written} writes succeeded, but ${counted} count`);
    } catch (error) {
      // With sessions and this deadline every call has a known outcome.
      throw error instanceof ApexError ? new CheckFailed(error.message) : error;
    } finally {
      this.isOver = true;
      await Promise.all(clients.map((client) => client.close()));
    }
  }

  get isContested(): boolean {
    return this.#contested >= CONTESTED_MIN;
  }

  get figures(): string {
    const late = `${this.#lateWrites} late writes refused, ${this.#contested} late releases met another's lock`;
    return `${this.#taken} locks taken, ${late}`;
  }

  async #contend(client: ApexClient, name: string): Promise<void> {
    for (let turn = 1; !this.isOver; turn++) {
      const holder = `${name}, turn ${turn}`;
      const revision = await this.#take(client, holder);
      if (revision !== null) await this.#hold(client, holder, revision);
      await sleep(RETRY_MS);
    }
  }

  async #take(client: ApexClient, holder: string): Promise<number | null> {
    const key = this.#key;
    const { succeeded, revision, results } = await client.transaction(
      [{ key, is: 'absent' }],
      [
        { op: 'put', key, value: holder, ttlMs: TTL_MS },
        { op: 'expireTime', key },
      ],
    );
    if (!succeeded) return null;
    const untilMs = Number(results[1]!.value);
    this.events.push({ kind: 'took', holder, revision, atMs: untilMs - TTL_MS, untilMs });
    return revision;
  }

  async #hold(client: ApexClient, holder: string, revision: number): Promise<void> {
    const isLate = ++this.#taken % PAUSE_EVERY === 0;
    await this.#write(client, holder, revision);
    // The pause ends when the cluster's clock says so.
    while (isLate && (await client.get(this.#key)) === holder) await sleep(TTL_MS / 2);
    const wasWritten = await this.#write(client, holder, revision);
    demand(!(isLate && wasWritten), `${holder} wrote after its lock had expired`);
    const { status, revision: seen } = await this.#remove(client, holder);
    if (status === 'OK') this.events.push({ kind: 'removed', holder, revision: seen });
    if (isLate) this.#lateWrites++;
    // Revision 0: there was no lock.
    if (isLate && status !== 'NOT_FOUND' && seen > 0) this.#contested++;
  }

  async #write(client: ApexClient, holder: string, lockRevision: number): Promise<boolean> {
    const { succeeded, revision } = await client.transaction(
      [{ key: this.#key, is: 'revision', revision: lockRevision }],
      [{ op: 'increment', key: this.#counter, by: 1 }],
    );
    if (!succeeded) return false;
    this.#written++;
    this.events.push({ kind: 'wrote', holder, revision });
    return true;
  }

  async #remove(client: ApexClient, holder: string) {
    const remove = { op: 'delete', key: this.#key } as const;
    if (this.#release === 'plain') return await client.send(remove);
    const condition = { is: 'value', value: holder } as const;
    return (await client.transaction([], [{ ...remove, if: condition }])).results[0]!;
  }
}
