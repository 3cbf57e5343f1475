/**
 * Damages values in the files of any number of nodes at once, and checks that each is repaired.
 *
 * 1. It damages a value on one node only, and only while at least three voters have it. So the value keeps a
 *    good copy even if the atlas takes a whole disk too.
 * 2. The damage disappears when its group has fewer voters, or a node is lost for good.
 * 3. durable-quorum: therefore no value is ever declared lost.
 * 4. liveness: once the faults are over, a scrub leaves no stub that names a damaged item.
 */
import type { NodeId } from '../../src/base/units.ts';
import { SINCE } from '../../src/core/capabilities.ts';
import { locateValue, storedItemOf } from '../../src/core/engine/cold/damage.ts';
import { encodeValueId } from '../../src/core/engine/cold/value-id.ts';
import type { StoredItem } from '../../src/core/engine/cold/values.ts';
import { hasCapability } from '../../src/core/engine/databases.ts';
import { recordAt, recordsOf } from '../../src/core/engine/stored-records.ts';
import { fileOfStub, HEAD_ONLY, offsetOfStub } from '../../src/core/engine/table/record.ts';
import { currentConfiguration } from '../../src/core/raft/state.ts';
import type { Group } from '../../src/node/group.ts';
import type { NodeState } from '../../src/node/state.ts';
import { replicaOf } from '../../src/node/values/tasks.ts';
import { violate } from '../check/online/violate.ts';
import type { Cluster } from '../run/cluster.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import type { SimulatedFile } from '../world/disk-file.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';

const EVENT = eventKind('value-damage');
const COPIES_MIN = 3;
/** The mean time between two rounds of damage. A run with 0 has none. */
const MEAN_PAUSES_US = [0, 50_000, 200_000, 1_000_000];
const POLL_US = 10_000;
const REPLICA_PERMILLE = 700;

interface Spot {
  readonly node: NodeId;
  readonly group: number;
  readonly item: StoredItem;
  readonly file: SimulatedFile;
}

export class ValueDamage {
  readonly #cluster: Cluster;
  readonly #isOver: () => boolean;
  readonly #stream: Stream;
  readonly #spots = new Set<Spot>();
  /** The values that were ever damaged, as their group and their encoded id. */
  readonly #used = new Set<string>();

  constructor(cluster: Cluster, isOver: () => boolean) {
    this.#cluster = cluster;
    this.#isOver = isOver;
    this.#stream = cluster.world.streams.stream('decay:values');
  }

  /** `happens` is asked before each round, so that shrinking can remove it. */
  start(happens: () => boolean): void {
    const cluster = this.#cluster;
    const meanUs = this.#stream.pick(MEAN_PAUSES_US);
    const round = (): void => {
      if (this.#isOver()) return;
      const replicas = cluster
        .running()
        .flatMap(({ state }) =>
          state.groups
            .filter(({ store }) => store.slab.cold.stubs > 0)
            .map((group) => ({ state, group })),
        );
      const struck = replicas.filter(() => this.#stream.permille(REPLICA_PERMILLE));
      if (struck.length > 0 && happens())
        for (const { state, group } of struck) this.#damageSome(state, group);
      cluster.world.scheduler.after(this.#stream.between(1, 2 * meanUs), EVENT, 0, round);
    };
    if (meanUs > 0 && cluster.config.nodes >= COPIES_MIN) round();
  }

  #damageSome(state: NodeState, group: Group): void {
    const { store } = group;
    if (store.paused !== null || !hasCapability(store, SINCE.valueRepair)) return;
    const items = store.tables.flatMap((table) =>
      Array.from(recordsOf(table, HEAD_ONLY), (record) =>
        record.isCold ? [storedItemOf(record, table.database)] : [],
      ).flat(),
    );
    // The newest values are the likeliest to be used again.
    const newest = items.toSorted((a, b) => b.file - a.file || b.offset - a.offset).slice(0, 8);
    for (const among of items.length === 0 ? [] : [items, newest, newest]) {
      const item = this.#stream.pick(among);
      // A change of the expiry gives the same stored items a new revision.
      const name = `${group.id} ${encodeValueId({ ...item.id, revision: 0 })}`;
      if (this.#used.has(name) || this.#copiesOf(group, item) < COPIES_MIN) continue;
      this.#used.add(name);
      this.#damage(state.config.id, group, item);
    }
  }

  #copiesOf({ id: group, raft }: Group, { id }: StoredItem): number {
    return currentConfiguration(raft).voters.filter((voter) => {
      const state = this.#cluster.node(voter.id)?.state;
      const replica = state?.groups.find((it) => it.id === group);
      const isSound = replica?.rebuild === null && replica.store.paused === null;
      return (
        isSound && state!.self?.store === voter.store && locateValue(replica.store, id) !== null
      );
    }).length;
  }

  #damage(node: NodeId, group: Group, item: StoredItem): void {
    const { world } = this.#cluster;
    const { offset, storedBytes } = item;
    const { name } = group.store.slab.cold.files.get(item.file)!;
    const file = world.disk(node).find(name);
    if (file === null || file.isDirty(offset, storedBytes)) return;
    // The item's head is damaged as well as its value, but never its padding.
    const at = this.#stream.between(0, item.valueAt + item.id.valueBytes - 1);
    const isZeroed = this.#stream.permille(200);
    file.damageValue(offset, storedBytes, (bytes) => {
      if (isZeroed) bytes.fill(0);
      else bytes[at]! ^= 1 << this.#stream.between(0, 7);
    });
    world.faults.count('value-damage', node, () => `${name} at ${offset}`);
    if (this.#spots.size === 0) this.#poll();
    this.#spots.add({ node, group: group.id, item, file });
  }

  /** Rules 2 and 3. */
  #poll(): void {
    this.#cluster.world.scheduler.after(POLL_US, EVENT, 0, () => {
      const groups = this.#cluster.running().flatMap(({ state }) => state.groups);
      const isSmall = ({ raft }: Group): boolean => {
        const { length } = currentConfiguration(raft).voters;
        return length > 0 && length < COPIES_MIN;
      };
      const small = new Set(groups.filter(isSmall).map(({ id }) => id as number));
      for (const spot of this.#spots) {
        if (this.#cluster.lost.size === 0 && !small.has(spot.group)) continue;
        spot.file.healValue(spot.item.offset, spot.item.storedBytes);
        this.#spots.delete(spot);
      }
      if (this.#spots.size > 0) this.#poll();
    });
  }

  /** Rule 4. The scrub would take minutes, so it is told the files, as after a failed export. */
  awaitRepairs(scenario: Scenario): void {
    const isRepaired = ({ node, group: id, item }: Spot): boolean => {
      const state = this.#cluster.node(node)?.state;
      const group = state?.groups.find((it) => it.id === id);
      if (group === undefined) return true;
      const { store, files } = group;
      if (store.paused !== null || group.rebuild !== null) return false;
      const stub = recordAt(store, item.id.database, item.id.key, HEAD_ONLY);
      if (!stub?.isCold || fileOfStub(stub) !== item.file || offsetOfStub(stub) !== item.offset)
        return true;
      const own = store.slab.cold.files.get(item.file)!;
      if (own.sweep === null) replicaOf(state!, store, files).suspects.add(own);
      // The file may be another by now. If it is an earlier copy, it has the damage too.
      const file = this.#cluster.world.disk(node).find(own.name);
      return file?.hasDamagedValue(item.offset, item.storedBytes) !== true;
    };
    const message = 'a damaged value is not repaired, although a member has a good copy';
    const limit = { ms: 30_000, stepUs: 20_000 };
    scenario.until(
      () => [...this.#spots].filter((it) => !isRepaired(it)).length === 0,
      limit,
      message,
    );
    this.#spots.clear();
  }
}

/** Rule 3, after each turn of a node whose damage keeps to these rules. */
export function checkNoValueLost({ groups, config }: NodeState): void {
  if (groups.some(({ store }) => store.slab.cold.lost > 0))
    violate(
      'durable-quorum',
      `node ${config.id} has lost a value of which a member had a good copy`,
    );
}
