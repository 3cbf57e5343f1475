import { encodeCommand } from '../../src/core/command.ts';
import { encodeCommandList } from '../../src/core/commands/payload.ts';
import { CATALOG_GROUP, OPERATION } from '../../src/core/types.ts';
import { placementStatus } from '../../src/node/placement/status.ts';
import type { NodeState } from '../../src/node/state.ts';
import type { Cluster } from '../run/cluster.ts';
import { isPlaced, newestLeader } from '../run/membership.ts';
import type { Stream } from '../world/streams.ts';

/** Changes the number of replicas, so that groups leave nodes and return to them. */
export function changePolicy(cluster: Cluster, stream: Stream): void {
  const { wipeMs, decayMs, setBackMs } = cluster.config.nemesis;
  // Fewer than three could not lose a disk.
  const counts = wipeMs + decayMs + setBackMs === 0 ? [1, 2, 3, 3, 4, 5] : [3, 3, 4, 5];
  const words = stream.permille(850)
    ? ['replicas', `${stream.pick(counts)}`]
    : ['healing', stream.pick(['on', 'on', 'paused'])];
  const leader = newestLeader(cluster, CATALOG_GROUP)?.config.self.id;
  if (leader === undefined) return;
  cluster.world.faults.count('groups-set', leader);
  const value = encodeCommandList([{ words: ['GROUPS', 'SET', ...words] }]);
  const commands = [encodeCommand({ operation: OPERATION.COMMANDS, value })];
  cluster.admin(leader, { kind: 'propose', group: CATALOG_GROUP, commands });
}

/** Whether no move is left, all groups have the catalog's settings, and the leaders are spread. */
export function isAtRest(cluster: Cluster, states: readonly NodeState[]): boolean {
  if (!isPlaced(cluster, states)) return false;
  const settings = states.flatMap(({ groups }) => groups.map(({ store }) => store.settings));
  if (new Set(settings.map((it) => JSON.stringify(it))).size > 1) return false;
  const { groups, movesLeft } = placementStatus(states[0]!)!;
  const others = groups.slice(1);
  if (movesLeft > 0 || groups.some(({ leader }) => leader === null)) return false;
  const countOf = (id: number | null): number => others.filter((it) => it.leader === id).length;
  const isThere = (id: number): boolean => states.some(({ config }) => config.id === id);
  const isUneven = others.some(({ leader, voters }) =>
    voters.some((id) => isThere(id) && countOf(id) + 2 <= countOf(leader)),
  );
  return cluster.config.node.balanceMs === 0 || !isUneven;
}
