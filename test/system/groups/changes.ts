/** The cluster grows, heals itself, and shrinks. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import type { GroupsView } from '../../../src/runtime/groups/types.ts';
import { until } from '../harness/cluster.ts';
import type { Lab } from './lab.ts';
import { PATIENCE_MS } from './placement.ts';

const SHARE_MAX = 0.6;

export async function grow(lab: Lab): Promise<string> {
  const { cluster } = lab;
  const added: number[] = [];
  for (const seed of lab.size.isShort ? [1, 2] : [1, 2, 3]) added.push(await cluster.addNode(seed));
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
  // With five nodes, node 3 is alone in its zone.
  const shares = held.filter((_, at) => held.length === 6 || at !== 2).map((it) => it / total);
  const percent = shares.map((share) => Math.round(100 * share));
  assert(Math.max(...shares) <= SHARE_MAX, `the nodes hold [${percent}] % of the data`);
  const leads = view.nodes.map((node) => node.leads.length);
  return `${killed}; the nodes hold [${percent}] % of the data, and lead [${leads}] groups`;
}

export async function shrink(lab: Lab): Promise<string> {
  const leaving = lab.size.isShort ? [2] : [2, 6];
  const words = ['remove', ...leaving.map(String)];
  const change = changeWithKill(lab, words, lab.size.isShort ? null : ({ to }) => to);
  lab.members = lab.members.filter((id) => !leaving.includes(id));
  const killed = await change;
  // The command has returned, so no group may need them any more.
  await Promise.all(leaving.map((id) => lab.cluster.end(id, 'SIGKILL')));
  const view = await lab.untilSettled();
  await untilDropped(lab, lab.members);
  return `${killed}; the nodes hold [${view.nodes.map(({ groups }) => groups.length)}] groups`;
}

type Victim = (move: { readonly leader: number; readonly to: number }) => number;

/** Runs `kv member`, and kills a node of a move while that move is under way. */
async function changeWithKill(lab: Lab, words: string[], victimOf: Victim | null) {
  let hasEnded = false;
  const command = lab.kv('member', ...words, '--timeout', '10m').finally(() => {
    hasEnded = true;
  });
  command.catch(() => {});
  const isMoving = ({ move, groups }: GroupsView): boolean =>
    groups.some(({ id, leader }) => id === move?.group && move.to !== 0 && leader !== null);
  const view = victimOf && (await lab.view('a group moves', (it) => hasEnded || isMoving(it)));
  if (view === null || hasEnded) {
    const said = await command;
    // A test that stalls can miss the few moves of the short form.
    assert(lab.size.isShort, `no move was seen before the command ended:\n${said}`);
    return 'no kill';
  }
  const { move, groups } = view;
  const victim = victimOf!({
    ...move!,
    leader: groups.find(({ id }) => id === move!.group)!.leader!,
  });
  await lab.cluster.end(victim, 'SIGKILL');
  lab.cluster.start(victim);
  const said = await command;
  if (!lab.size.isShort) assert.match(said, /\d+ moves? left/);
  return `killed node ${victim} while group ${move!.group} moved from ${move!.from} to ${move!.to}`;
}

/**
 * A node dies. Nobody gives a command until its groups have all their replicas again. In the short form
 * it says that it leaves, because gossip needs 12 s to call a silent node dead.
 */
export async function heal(lab: Lab): Promise<string> {
  const { cluster } = lab;
  await lab.untilSaid(/healAfterMs\t1000/, 'config', 'set', 'heal-after', '1s');
  const dead = lab.size.isShort ? 1 : await cluster.untilLeader(lab.members);
  const before = await heldBy(lab, dead);
  lab.members = lab.members.filter((id) => id !== dead);
  await cluster.end(dead, lab.size.isShort ? 'SIGTERM' : 'SIGKILL');
  const isWhole = ({ voters, able }: { voters: readonly number[]; able: readonly number[] }) =>
    voters.length === 3 && able.length === 3 && !voters.includes(dead);
  await lab.view(`every group has three replicas without node ${dead}`, (view) =>
    view.groups.every(isWhole),
  );
  // A busy machine must not look like another death.
  await lab.untilSaid(/healAfterMs\t600000/, 'config', 'set', 'heal-after', '10m');

  const logged = cluster.output(dead).length;
  cluster.start(dead);
  lab.members = cluster.ids;
  await cluster.untilReady(lab.members, PATIENCE_MS);
  await lab.untilSettled();
  await untilDropped(lab, lab.members);
  const after = await heldBy(lab, dead);
  // It may have got a group again before it had dropped the old replica.
  for (const group of before.filter((id) => !after.includes(id))) {
    await until(`node ${dead} logs the drop of group ${group}`, PATIENCE_MS, async () =>
      cluster.output(dead).includes(`"event":"group.dropped","group":${group},`, logged),
    );
  }
  const drops = cluster.output(dead).slice(logged).split('"group.dropped"').length - 1;
  assert(drops > 0 || lab.size.isShort, `node ${dead} has dropped nothing`);
  return `node ${dead} held groups [${before}], dropped ${drops} at its return, and holds [${after}]`;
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
