/** The cluster grows, heals itself, and shrinks. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { GroupsView } from '../../../src/operator/groups/types.ts';
import { until } from '../harness/cluster.ts';
import type { Site } from '../harness/site.ts';
import { IS_SHORT, sized } from '../harness/size.ts';
import { PATIENCE_MS, untilSettled, untilView } from './placement.ts';

const SHARE_MAX = 0.6;
const TRIES_MAX = 100;
const RETRY_MS = 500;

const viewOf = ({ cluster, ids }: Site, what: string, fits: (view: GroupsView) => boolean) =>
  untilView(cluster, ids, what, fits);

/** Repeats a command that is harmless to repeat, until what it prints fits. */
async function untilSaid(site: Site, pattern: RegExp, ...words: string[]): Promise<void> {
  for (let tries = 1; ; tries++) {
    const { stdout, stderr } = await site.attempt(words);
    if (pattern.test(stdout + stderr)) return;
    assert(tries < TRIES_MAX, `kv ${words.join(' ')} never said ${pattern}:\n${stdout}${stderr}`);
    await sleep(RETRY_MS);
  }
}

export async function grow(site: Site): Promise<string> {
  const { cluster } = site;
  const added: number[] = [];
  for (const seed of sized([1, 2], [1, 2, 3])) added.push(await cluster.addNode(seed));
  for (const id of added) cluster.start(id);
  const words = ['add', ...added.flatMap((id) => [`${id}`, cluster.nodes([id])])];
  const killed = await changeWithKill(site, words, ({ leader }) => leader);
  site.ids = cluster.ids;
  await cluster.untilReady(site.ids, PATIENCE_MS);
  const view = await untilSettled(site.cluster, site.ids);
  await untilDropped(site, site.ids);
  // The data grows meanwhile, so the total comes from the same reading. Each byte is in it thrice.
  const held = await Promise.all(site.ids.map((id) => bytesOn(site, id)));
  const total = held.reduce((sum, bytes) => sum + bytes) / view.replicas;
  // With five nodes, node 3 is alone in its zone.
  const shares = held.filter((_, at) => held.length === 6 || at !== 2).map((it) => it / total);
  const percent = shares.map((share) => Math.round(100 * share));
  assert(Math.max(...shares) <= SHARE_MAX, `the nodes hold [${percent}] % of the data`);
  const leads = view.nodes.map((node) => node.leads.length);
  return `${killed}; the nodes hold [${percent}] % of the data, and lead [${leads}] groups`;
}

export async function shrink(site: Site): Promise<string> {
  const leaving = sized([2], [2, 6]);
  const words = ['remove', ...leaving.map(String)];
  const change = changeWithKill(site, words, IS_SHORT ? null : ({ to }) => to);
  site.ids = site.ids.filter((id) => !leaving.includes(id));
  const killed = await change;
  // The command has returned, so no group may need them any more.
  await Promise.all(leaving.map((id) => site.cluster.end(id, 'SIGKILL')));
  const view = await untilSettled(site.cluster, site.ids);
  await untilDropped(site, site.ids);
  return `${killed}; the nodes hold [${view.nodes.map(({ groups }) => groups.length)}] groups`;
}

type Victim = (move: { readonly leader: number; readonly to: number }) => number;

/** Runs `kv member`, and kills a node of a move while that move is under way. */
async function changeWithKill(site: Site, words: string[], victimOf: Victim | null) {
  let hasEnded = false;
  const command = site.kv(['member', ...words, '--timeout', '10m']).finally(() => {
    hasEnded = true;
  });
  command.catch(() => {});
  const isMoving = ({ move, groups }: GroupsView): boolean =>
    groups.some(({ id, leader }) => id === move?.group && move.to !== 0 && leader !== null);
  const view = victimOf && (await viewOf(site, 'a group moves', (it) => hasEnded || isMoving(it)));
  if (view === null || hasEnded) {
    const { output: said } = await command;
    // A test that stalls can miss the few moves of the short size.
    assert(IS_SHORT, `no move was seen before the command ended:\n${said}`);
    return 'no kill';
  }
  const { move, groups } = view;
  const victim = victimOf!({
    ...move!,
    leader: groups.find(({ id }) => id === move!.group)!.leader!,
  });
  await site.cluster.end(victim, 'SIGKILL');
  site.cluster.start(victim);
  const { output: said } = await command;
  if (!IS_SHORT) assert.match(said, /\d+ moves? left/);
  return `killed node ${victim} while group ${move!.group} moved from ${move!.from} to ${move!.to}`;
}

/**
 * A node dies. Nobody gives a command until its groups have all their replicas again. In the short size
 * it says that it leaves, because gossip needs 12 s to call a silent node dead.
 */
export async function heal(site: Site): Promise<string> {
  const { cluster } = site;
  await untilSaid(site, /heal-after\t1s/, 'config', 'set', 'heal-after', '1s');
  const dead = IS_SHORT ? 1 : await cluster.untilLeader(site.ids);
  const before = await heldBy(site, dead);
  site.ids = site.ids.filter((id) => id !== dead);
  await cluster.end(dead, IS_SHORT ? 'SIGTERM' : 'SIGKILL');
  const isWhole = ({ voters, able }: { voters: readonly number[]; able: readonly number[] }) =>
    voters.length === 3 && able.length === 3 && !voters.includes(dead);
  await viewOf(site, `every group has three replicas without node ${dead}`, (view) =>
    view.groups.every(isWhole),
  );
  // A busy machine must not look like another death.
  await untilSaid(site, /heal-after\t10m/, 'config', 'set', 'heal-after', '10m');

  const logged = cluster.output(dead).length;
  cluster.start(dead);
  site.ids = cluster.ids;
  await cluster.untilReady(site.ids, PATIENCE_MS);
  await untilSettled(site.cluster, site.ids);
  await untilDropped(site, site.ids);
  const after = await heldBy(site, dead);
  // It may have got a group again before it had dropped the old replica.
  for (const group of before.filter((id) => !after.includes(id))) {
    await until(`node ${dead} logs the drop of group ${group}`, PATIENCE_MS, async () =>
      cluster.output(dead).includes(`"event":"group.dropped","group":${group},`, logged),
    );
  }
  const drops = cluster.output(dead).slice(logged).split('"group.dropped"').length - 1;
  assert(drops > 0 || IS_SHORT, `node ${dead} has dropped nothing`);
  return `node ${dead} held groups [${before}], dropped ${drops} at its return, and holds [${after}]`;
}

/** Paused healing leaves a dead node its groups, and so do two dead nodes. Both are reported. */
export async function stops(site: Site): Promise<string> {
  const { cluster } = site;
  const placed = async () =>
    (await viewOf(site, 'a view', () => true)).groups.map((it) => it.homes);
  const before = await placed();
  await untilSaid(site, /^paused/, 'group', 'pause-healing');
  await untilSaid(site, /heal-after\t1s/, 'config', 'set', 'heal-after', '1s');
  // They share a zone, so every group keeps its quorum.
  site.ids = [2, 3, 5, 6];
  await cluster.end(1, 'SIGKILL');
  await untilSaid(site, /HEALING_STOPPED: node 1 is dead, and healing is paused/, 'status');
  await cluster.end(4, 'SIGKILL');
  await viewOf(
    site,
    'both are overdue',
    ({ nodes }) => nodes.filter((it) => it.deadMs! > 3000).length === 2,
  );
  await untilSaid(site, /^on/, 'group', 'resume-healing');
  await untilSaid(site, /nodes 1, 4 are dead, so healing has stopped/, 'doctor');
  assert.match((await cluster.get(2, '/metrics'))!, /^apex_groups_healing_stopped 1$/m);
  assert.deepEqual(await placed(), before);
  await untilSaid(site, /heal-after\t10m/, 'config', 'set', 'heal-after', '10m');
  await cluster.bringBack(1, 4);
  site.ids = cluster.ids;
  await site.kv(['group', 'wait', '--timeout', '3m']);
  return 'no group has moved';
}

async function heldBy({ cluster }: Site, id: number): Promise<number[]> {
  let held: number[] | undefined;
  await until(`node ${id} answers`, PATIENCE_MS, async () => {
    held = (await cluster.health(id))?.groups.map(({ group }) => group);
    return held !== undefined;
  });
  return held!.filter((group) => group !== 0);
}

/** Each node has only the groups in which it votes, in its memory and in its snapshot files. */
async function untilDropped(site: Site, ids: readonly number[]): Promise<void> {
  for (const id of ids) {
    await until(`node ${id} has only its own groups`, PATIENCE_MS, async () => {
      const { groups } = await viewOf(site, 'a view', () => true);
      const own = groups.filter(({ voters }) => voters.includes(id)).map((group) => group.id);
      const saved = readdirSync(site.cluster.directory(id)).flatMap((name) =>
        (/^snapshot-(\d+)-/.exec(name)?.slice(1) ?? []).map(Number),
      );
      const isOwn = (group: number): boolean => group === 0 || own.includes(group);
      return `${await heldBy(site, id)}` === `${own}` && saved.every(isOwn);
    });
  }
}

/** By the node's own stores. */
async function bytesOn({ cluster }: Site, id: number): Promise<number> {
  return JSON.parse((await cluster.get(id, '/api/v1/status'))!).bytes;
}
