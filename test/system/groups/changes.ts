/** The cluster grows, heals itself, and shrinks. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { until } from '../harness/cluster.ts';
import type { Lab } from './lab.ts';
import { PATIENCE_MS } from './placement.ts';

const SHARE_MAX = 0.6;

export async function grow(lab: Lab): Promise<string> {
  const { cluster } = lab;
  const added = [await cluster.addNode(1), await cluster.addNode(2), await cluster.addNode(3)];
  for (const id of added) cluster.start(id);
  const words = ['add', ...added.flatMap((id) => [`${id}`, lab.addressOf(id)])];
  const killed = await changeWithKill(lab, words, ({ leader }) => leader);
  lab.members = cluster.ids;
  await cluster.untilReady(lab.members, PATIENCE_MS);
  const view = await lab.untilSettled();
  await untilDropped(lab, lab.members);
  // The data grows meanwhile, so the total comes from the same reading. Each byte is in it thrice.
  const held = await Promise.all(lab.members.map((id) => bytesOn(lab, id)));
  const total = held.reduce((sum, bytes) => sum + bytes) / view.replicas;
  const shares = held.map((bytes) => bytes / total);
  const percent = shares.map((share) => Math.round(100 * share));
  assert(Math.max(...shares) <= SHARE_MAX, `the nodes hold [${percent}] % of the data`);
  const leads = view.nodes.map((node) => node.leads.length);
  return `${killed}; the nodes hold [${percent}] % of the data, and lead [${leads}] groups`;
}

export async function shrink(lab: Lab): Promise<string> {
  const leaving = [2, 6];
  const killed = await changeWithKill(
    lab,
    ['remove', ...leaving.map(String)],
    ({ to }) => to,
    () => {
      lab.members = lab.members.filter((id) => !leaving.includes(id));
    },
  );
  // The command has returned, so no group may need them any more.
  await Promise.all(leaving.map((id) => lab.cluster.end(id, 'SIGKILL')));
  const view = await lab.untilSettled();
  await untilDropped(lab, lab.members);
  return `${killed}; the nodes hold [${view.nodes.map(({ groups }) => groups.length)}] groups`;
}

type Victim = (move: { readonly leader: number; readonly to: number }) => number;

/** Runs `kv member`, and kills a node of a move while that move is under way. */
async function changeWithKill(lab: Lab, words: string[], victimOf: Victim, begun = () => {}) {
  const command = lab.kv('member', ...words, '--timeout', '10m');
  command.catch(() => {});
  begun();
  const { move, groups } = await Promise.race([
    lab.view('a group moves', ({ move, groups }) =>
      groups.some(({ id, leader }) => id === move?.group && move.to !== 0 && leader !== null),
    ),
    command.then((said) => assert.fail(`no move was seen before the command ended:\n${said}`)),
  ]);
  const victim = victimOf({
    ...move!,
    leader: groups.find(({ id }) => id === move!.group)!.leader!,
  });
  await lab.cluster.end(victim, 'SIGKILL');
  lab.cluster.start(victim);
  assert.match(await command, /\d+ moves? left/);
  return `killed node ${victim} while group ${move!.group} moved from ${move!.from} to ${move!.to}`;
}

/** A node dies for good. Nobody gives a command until its groups have all their replicas again. */
export async function heal(lab: Lab): Promise<string> {
  const { cluster } = lab;
  await lab.untilSaid(/healAfterMs\t2000/, 'config', 'set', 'heal-after', '2s');
  const dead = await cluster.untilLeader(lab.members);
  const before = await heldBy(lab, dead);
  lab.members = lab.members.filter((id) => id !== dead);
  await cluster.end(dead, 'SIGKILL');
  const isWhole = ({ voters, able }: { voters: readonly number[]; able: readonly number[] }) =>
    voters.length === 3 && able.length === 3 && !voters.includes(dead);
  await lab.view(`every group has three replicas without node ${dead}`, (view) =>
    view.groups.every(isWhole),
  );
  // A busy machine must not look like another death.
  await lab.untilSaid(/healAfterMs\t600000/, 'config', 'set', 'heal-after', '10m');

  // It gets groups again, one at a time. So the others of its old replicas go first.
  const logged = cluster.output(dead).length;
  cluster.start(dead);
  lab.members = cluster.ids;
  await until(`node ${dead} drops a replica`, PATIENCE_MS, async () =>
    cluster.output(dead).includes('"event":"group.dropped"', logged),
  );
  await cluster.untilReady(lab.members, PATIENCE_MS);
  await lab.untilSettled();
  await untilDropped(lab, lab.members);
  return `node ${dead} held groups [${before}], and after its return holds [${await heldBy(lab, dead)}]`;
}

/** Paused healing leaves a dead node its groups, and so do two dead nodes. Both are reported. */
export async function stops(lab: Lab): Promise<string> {
  const { cluster } = lab;
  const placed = async () => (await lab.view('a view', () => true)).groups.map((it) => it.homes);
  const before = await placed();
  await lab.untilSaid(/^paused/, 'group', 'pause-healing');
  await lab.untilSaid(/healAfterMs\t1000/, 'config', 'set', 'heal-after', '1s');
  // They share a zone, so every group keeps its quorum.
  lab.members = [2, 3, 5, 6];
  await cluster.end(1, 'SIGKILL');
  await lab.untilSaid(/HEALING_STOPPED: node 1 is dead, and healing is paused/, 'status');
  await cluster.end(4, 'SIGKILL');
  await lab.view(
    'both are overdue',
    ({ nodes }) => nodes.filter((it) => it.deadMs! > 3000).length === 2,
  );
  await lab.untilSaid(/^on/, 'group', 'resume-healing');
  await lab.untilSaid(/nodes 1, 4 are dead, so healing has stopped/, 'doctor');
  assert.match((await cluster.get(2, '/metrics'))!, /^apex_groups_healing_stopped 1$/m);
  assert.deepEqual(await placed(), before);
  await lab.untilSaid(/healAfterMs\t600000/, 'config', 'set', 'heal-after', '10m');
  await cluster.bringBack(1, 4);
  lab.members = cluster.ids;
  await lab.kv('group', 'wait', '--timeout', '3m');
  return 'no group has moved';
}

async function heldBy({ cluster }: Lab, id: number): Promise<number[]> {
  let held: number[] | undefined;
  await until(`node ${id} answers`, PATIENCE_MS, async () => {
    held = (await cluster.health(id))?.groups.map(({ group }) => group);
    return held !== undefined;
  });
  return held!.filter((group) => group !== 0);
}

/** Each node has only the groups in which it votes, in its memory and in its snapshot files. */
async function untilDropped(lab: Lab, ids: readonly number[]): Promise<void> {
  for (const id of ids) {
    await until(`node ${id} has only its own groups`, PATIENCE_MS, async () => {
      const { groups } = await lab.view('a view', () => true);
      const own = groups.filter(({ voters }) => voters.includes(id)).map((group) => group.id);
      const saved = readdirSync(lab.cluster.directory(id)).flatMap((name) =>
        (/^snapshot-(\d+)-/.exec(name)?.slice(1) ?? []).map(Number),
      );
      const isOwn = (group: number): boolean => group === 0 || own.includes(group);
      return `${await heldBy(lab, id)}` === `${own}` && saved.every(isOwn);
    });
  }
}

/** By the node's own stores. */
async function bytesOn({ cluster }: Lab, id: number): Promise<number> {
  return JSON.parse((await cluster.get(id, '/api/v1/status'))!).bytes;
}
