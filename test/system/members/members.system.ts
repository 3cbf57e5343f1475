/**
 * A closed cluster goes from 1 to 3, 5 and 3 nodes, under load, and its leader is killed during each
 * change. Then other machines replace all members, and those restart without --peers and --join.
 *
 * The libraries know only the first node's address. No call may fail, every counter must be exact,
 * and Redis clients of the nodes that stay must see no error.
 *
 * A follower also stands still during a change. A leader that a busy machine deposes has not stayed
 * in that sense: its clients may get one refusal for each entry that it has lost.
 *
 * The short size omits 3 to 5 to 3.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { PATIENCE_MS, until } from '../../../clients/conformance/runner/script.ts';
import type { Access } from '../../../src/client/access.ts';
import { httpGet } from '../../../src/client/http.ts';
import type { MembersView } from '../../../src/operator/membership/types.ts';
import { TestAuthority, tlsFileFlags } from '../../../src/runtime/testing/certificates.ts';
import { buildDrivers, startBuiltDrivers } from '../clients/drivers.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { enterOwnNetwork } from '../harness/own-network.ts';
import { output } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';
import { SIZE } from '../harness/size.ts';
import { Program, redisCounter } from './load.ts';
import { addressesOf, addressOf, hostOf, MACHINE_NEEDS, Machines } from './machines.ts';

const LOGIN = { user: 'admin', password: 'a password' };
/** After a second, a node doubts that it knows the users. */
const STILL_MS = 1200;
const LOST_ENTRIES = /^apex_raft_proposals_failed_total\{.*reason="lost".*\} (\d+)$/m;

class Operator {
  members = [1];

  readonly access: Access;
  readonly #machines: Machines;
  readonly #authority: TestAuthority;
  readonly #flags = new Map<number, string[]>();

  constructor(machines: Machines, authority: TestAuthority) {
    this.#machines = machines;
    this.#authority = authority;
    const tls = { caFile: authority.ca, certFile: null, keyFile: null, serverName: null };
    this.access = { tls, login: LOGIN };
  }

  /** Without `more` the node gets the flags of its last start. */
  async start(id: number, more: string[] | null = null): Promise<void> {
    if (more !== null) {
      const files = await this.#authority.node(id, [hostOf(id)]);
      this.#flags.set(id, ['--tls', 'require', ...tlsFileFlags(files), ...more]);
    }
    this.#machines.start(id, this.#flags.get(id)!);
  }

  kv(...words: string[]): Promise<string> {
    const login = { APEX_USER: LOGIN.user, APEX_PASSWORD: LOGIN.password };
    const where = { APEX_NODES: addressesOf(this.members), APEX_TLS_CA: this.#authority.ca };
    return output([LAUNCHER, ...words], { env: { ...login, ...where } });
  }

  untilReady(): Promise<unknown> {
    return this.kv('healthcheck', '--wait', '3m', addressesOf(this.members));
  }

  /** The first view that fits, from any member that knows a leader. */
  async view(what: string, fits: (view: MembersView) => boolean): Promise<MembersView> {
    let found: MembersView | null = null;
    let turn = 0;
    await until(what, async () => {
      const host = hostOf(this.members[turn++ % this.members.length]!);
      const page = await httpGet({ host, port: 9001 }, '/api/v1/members', PATIENCE_MS, this.access);
      found = typeof page === 'string' || page.status !== 200 ? null : JSON.parse(page.body);
      return found !== null && found.leader !== null && fits(found);
    });
    return found!;
  }

  /** Nodes 2 and 3 do not run yet, and the lone node leads. */
  async addTooEarly(): Promise<void> {
    const words = ['member', 'add', '2', addressOf(2), '3', addressOf(3), '--timeout', '1s'];
    const waits = `node 2: waiting; node 3: waiting; start node 2 at ${addressOf(2)} with --join`;
    await assert.rejects(
      this.kv(...words),
      new RegExp(`ended with 9:.*CHANGE_PENDING.*${waits}`, 's'),
    );
    const list = await this.kv('member', 'list', '-o', 'table');
    assert.match(list, new RegExp(`^ *1 +${addressOf(1)} +leader +active +yes`, 'm'));
    assert.match(list, new RegExp(`^ *3 +${addressOf(3)} +voter +waiting +no`, 'm'));
    assert.match(list, /^The cluster survives no failure\.\nWaiting: start node 2/m);
  }

  add(ids: number[]): Promise<void> {
    const words = ['add', ...ids.flatMap((id) => [`${id}`, addressOf(id)])];
    const seeds = ['--join', addressesOf(this.members)];
    return this.#change(words, [...this.members, ...ids], async () => {
      await this.view('the change is recorded', ({ isChanging }) => isChanging);
      for (const id of ids.slice(1)) await this.start(id, seeds);
      // The last one is still missing, so the change cannot have ended.
      const { leader } = await this.view('the others have called', ({ members }) =>
        members.every(({ id, state }) => id === ids[0] || state !== 'waiting'),
      );
      const follower = this.members.find((id) => id !== leader);
      if (follower !== undefined) await this.#standStill(follower);
      await this.start(ids[0]!, seeds);
      return leader!;
    });
  }

  async #standStill(id: number): Promise<void> {
    this.#machines.nodes.get(id)!.signal('SIGSTOP');
    await sleep(STILL_MS);
    this.#machines.nodes.get(id)!.signal('SIGCONT');
  }

  #lostEntries(id: number): Promise<number> {
    return eventually(async () => {
      const address = { host: hostOf(id), port: 9001 };
      const page = await httpGet(address, '/metrics', PATIENCE_MS, this.access);
      assert(typeof page !== 'string', `${page}`);
      return Number(LOST_ENTRIES.exec(page.body)![1]);
    });
  }

  /** The returned function ends the client, checks its errors, and returns its count. */
  async #redisClient(id: number): Promise<() => Promise<number>> {
    const lostBefore = await this.#lostEntries(id);
    const stop = await redisCounter(id, this.access);
    return async () => {
      const { sum, errors } = await stop();
      const lost = (await this.#lostEntries(id)) - lostBefore;
      const excused = errors
        .filter((it) => /(LOADING|CLUSTERDOWN) UNAVAILABLE/.test(it))
        .slice(0, lost);
      assert.deepEqual(errors, excused, `a Redis client saw errors:\n${errors.join('\n')}`);
      for (const error of excused) console.log(`note: a deposed leader lost a write: ${error}`);
      return sum;
    };
  }

  async remove(ids: number[]): Promise<void> {
    const { revision } = await this.view('a leader', () => true);
    const staying = this.members.filter((id) => !ids.includes(id));
    await this.#change(['remove', ...ids.map(String)], staying, async () => {
      const view = await this.view('the change is recorded', (it) => it.revision > revision);
      if (!view.isChanging) console.log('note: the removal had ended before the kill');
      return view.leader!;
    });
  }

  /** `begin` returns the leader, once the change is under way. */
  async #change(words: string[], after: number[], begin: () => Promise<number>): Promise<void> {
    const staying = this.members.filter((id) => after.includes(id));
    const redis = await Promise.all(staying.map((id) => this.#redisClient(id)));
    const command = this.kv('member', ...words, '--timeout', '3m');
    command.catch(() => {});
    const leader = await Promise.race([begin(), command.then(() => new Promise<never>(() => {}))]);
    await this.#machines.end([leader], 'SIGKILL');
    await this.start(leader);
    await command;
    this.members = after;
    await this.untilReady();
    const { members } = await this.view('the change has ended', ({ isChanging }) => !isChanging);
    assert.deepEqual(
      members.map(({ id, role, address }) => [id, role, address]),
      after.map((id) => [id, 'voter', addressOf(id)]),
    );
    const sums = await Promise.all(
      redis.filter((_, at) => staying[at] !== leader).map((it) => it()),
    );

    console.log(`    killed node ${leader}; Redis clients of the others counted to [${sums}]`);
  }
}

async function changeMembers(fixture: Fixture): Promise<void> {
  const machines = new Machines(fixture, 8);
  const authority = await TestAuthority.create(join(machines.folder, 'tls'));
  const operator = new Operator(machines, authority);
  const passwordFile = fixture.write('password', LOGIN.password);
  await operator.start(1, ['--admin-password-file', passwordFile]);
  await operator.untilReady();
  await eventually(() => operator.kv('client', addressOf(1), 'PUT', 'first', 'value'));

  const drivers = startBuiltDrivers(fixture);
  const options = { ...LOGIN, tls: { caFile: authority.ca } };
  const programs = await Promise.all(drivers.map((it) => Program.open(it, addressOf(1), options)));
  const untilServed = () => Promise.all(programs.map((program) => program.untilServed()));
  const retire = async (ids: number[]): Promise<void> => {
    await operator.remove(ids);
    await untilServed();
    await machines.end(ids, 'SIGKILL');
  };

  await fixture.step('a wait that ends early', () => operator.addTooEarly());
  await fixture.step('1 to 3', () => operator.add([2, 3]));
  if (SIZE !== 'short') {
    await fixture.step('3 to 5', () => operator.add([4, 5]));
    const { leader } = await operator.view('a leader', () => true);
    await fixture.step('5 to 3, with the leader', () => retire([leader!, leader === 5 ? 4 : 5]));
  }
  const first = operator.members;
  await fixture.step('add three other machines', () => operator.add([6, 7, 8]));
  await fixture.step('remove all first members', () => retire(first));
  await fixture.step('restart without --peers and --join', async () => {
    await machines.end(operator.members, 'SIGTERM');
    for (const id of operator.members) await operator.start(id, []);
    await operator.untilReady();
    await untilServed();
    const value = await eventually(() => operator.kv('client', addressOf(8), 'GET', 'first'));
    assert.equal(value, 'value\n');
  });
  for (const program of programs) {
    console.log(`  ${program.name}: ${await program.stop()} increments, each counted once`);
  }
}

await enterOwnNetwork(buildDrivers);
systemTest('members: all are replaced under load and kills, and no call fails', changeMembers, {
  needs: MACHINE_NEEDS,
});
