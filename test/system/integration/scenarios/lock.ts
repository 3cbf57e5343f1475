/**
 * Ten clients share one lock with a time to live, while leaders are killed.
 *
 * A holder writes under the lock's revision, then releases the lock. Some holders first pause until
 * the lock has expired. The same run with a plain DEL as the release must remove another's lock:
 * that shows that the checks can fail.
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
/** A run goes on beyond its time until it has had this many kills and contested late releases. */
const KILLS_MIN = 2;
const CONTESTED_MIN = 3;
const OVERTIME_MS_MAX = 120_000;

type Release = 'conditional' | 'plain';

export const lock: Scenario = {
  name: 'lock',
  about: 'ten clients share a lock that expires, while leaders are killed',
  cluster: 'direct',
  async run(stage) {
    const run = await LockRun.complete(stage, 'conditional');
    const [violation] = lockViolations(run.events);
    demand(violation === undefined, `${violation?.detail}`);
    return [run.figures];
  },
};

export const lockWithPlainDelete: Scenario = {
  name: 'lock-plain-del',
  about: 'the same run fails if a plain DEL releases the lock',
  cluster: 'direct',
  async run(stage) {
    const run = await LockRun.complete(stage, 'plain');
    const violations = lockViolations(run.events);
    const other = violations.find(({ kind }) => kind !== 'removed');
    demand(other === undefined, `${other?.detail}`);
    demand(violations.length > 0, "the check missed that late releases removed others' locks");
    return [run.figures, `${violations.length} violations, such as: ${violations[0]?.detail}`];
  },
};

class LockRun {
  readonly events: LockEvent[] = [];
  readonly #release: Release;
  readonly #key: string;
  readonly #counter: string;
  #kills = 0;
  #taken = 0;
  #written = 0;
  #lateWrites = 0;
  #contested = 0;
  #isOver = false;

  private constructor(release: Release) {
    this.#release = release;
    this.#key = `lock.${release}`;
    this.#counter = `lock.${release}.writes`;
  }

  static async complete(stage: Stage, release: Release): Promise<LockRun> {
    const run = new LockRun(release);
    const addresses = stage.cluster.ids.map((id) => stage.cluster.address(id));
    const clients = Array.from(
      { length: CLIENTS },
      () => new ApexClient(addresses, { timeoutMs: CALL_WITHIN_MS }),
    );
    try {
      const contenders = clients.map((client, at) => run.#contend(client, `client ${at + 1}`));
      await Promise.all([run.#killLeaders(stage), ...contenders]);
      const counted = Number(await clients[0]!.get(run.#counter));
      demand(counted === run.#written, `${run.#written} writes succeeded, but ${counted} count`);
    } catch (error) {
      // With sessions and this deadline every call has a known outcome.
      throw error instanceof ApexError ? new CheckFailed(error.message) : error;
    } finally {
      run.#isOver = true;
      await Promise.all(clients.map((client) => client.close()));
    }
    return run;
  }

  get figures(): string {
    const late = `${this.#lateWrites} late writes refused, ${this.#contested} late releases met another's lock`;
    return `${this.#kills} leaders killed, ${this.#taken} locks taken, ${late}`;
  }

  async #killLeaders({ cluster, load, lockMs }: Stage): Promise<void> {
    const endsAt = performance.now() + lockMs;
    const hasSeenEnough = () => this.#kills >= KILLS_MIN && this.#contested >= CONTESTED_MIN;
    while (!this.#isOver && (performance.now() < endsAt || !hasSeenEnough())) {
      demand(performance.now() < endsAt + OVERTIME_MS_MAX, "late releases meet no other's lock");
      await sleep(KILL_EVERY_MS);
      const leader = await cluster.untilLeader();
      await cluster.end(leader, 'SIGKILL');
      this.#kills++;
      await cluster.bringBack(leader);
      load.work();
    }
    this.#isOver = true;
  }

  async #contend(client: ApexClient, name: string): Promise<void> {
    for (let turn = 1; !this.#isOver; turn++) {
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
