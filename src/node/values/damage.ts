/**
 * The last resorts for a damaged value that repair.ts cannot get.
 *
 * 1. A replica takes the leader's state (repair/rebuild.ts) only if the leader is ahead. A leader transfers its
 *    leadership to a member that is. So the member that is furthest ahead never gives up its state.
 * 2. Nothing changes on its disk until the leader's snapshot is durable there, and it supplies values meanwhile.
 * 3. A commit cannot wait, and neither can the upkeep of an index. If one of them meets a damaged value, the node
 *    stops. It first *marks* the file, by creating an empty one beside it. The next start then checks that file and
 *    repairs its values before it applies an entry.
 */
import { failure } from '../../base/errors.ts';
import { type GroupId, logIndex } from '../../base/units.ts';
import { DAMAGED_MAX } from '../../core/engine/cold/damage.ts';
import { LOST_FILE, valueFileName } from '../../core/engine/cold/file-format.ts';
import type { DamagedValue, ValueFile } from '../../core/engine/cold/values.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Member } from '../../core/types.ts';
import { failNode, findGroup, wake } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { transferLeadership } from '../leadership/transfer.ts';
import { beginRebuild } from '../repair/rebuild.ts';
import { afterJob } from '../requests/store-jobs.ts';
import type { Replica, Steps } from './state.ts';
import { startTask } from './tasks.ts';
import type { ValuesView } from './view.ts';

/** The other members of the group, with learners and those that are leaving. */
export function peersOf(node: ValuesView, { raft }: Group): Member[] {
  const { voters, outgoing, learners } = currentConfiguration(raft);
  const byStore = new Map([...voters, ...outgoing, ...learners].map((it) => [it.store, it]));
  return [...byStore.values()].filter(({ id }) => id !== node.config.id);
}

/** Rule 1. `ahead` is null below the feature level, where nobody is asked, and any other voter will do. */
export function takeStateOf(
  node: ValuesView,
  group: Group,
  replica: Replica,
  ahead: readonly Member[] | null,
): void {
  const { raft, store } = group;
  const { cold } = store.slab;
  const others = currentConfiguration(raft).voters.filter(
    ({ id }) => id !== node.config.id && (ahead?.some((it) => it.id === id) ?? true),
  );
  replica.isOutrun = ahead !== null && others.length > 0;
  if (others.length === 0 || group.rebuild !== null || cold.givesUp) return;
  wake(node, group);
  if (isLeading(group)) {
    if (node.now < replica.transferAt) return;
    const { valueSettleMs, electionTimeoutMs } = node.config;
    replica.transferAt = node.now + (ahead === null ? valueSettleMs : 2 * electionTimeoutMs);
    transferLeadership(node, group, others[replica.transfers++ % others.length]!);
  } else if (others.some(({ id }) => id === raft.leaderMember?.id)) {
    // Below the feature level the store may be in any job, which then ends as usual unless it waits.
    if (store.paused !== null && cold.awaited?.isOverdue !== true) return;
    const minIndex = logIndex(
      store.appliedIndex + Number(store.paused !== null || cold.isChecking),
    );
    cold.givesUp = store.paused !== null;
    cold.awaited = null;
    afterJob(node, group, () => {
      beginRebuild(
        node,
        group,
        'SNAPSHOT_DAMAGED',
        'it has a damaged value that no member can supply',
      );
      if (ahead !== null) group.rebuild!.minIndex = minIndex;
    });
  }
}

/** Rule 3. A replica without peers gains nothing by a mark. */
export function stopAtDamage(node: ValuesView, { values, file, message }: DamagedValue): void {
  const group = findGroup(node, values.group as GroupId);
  if (file !== LOST_FILE && group !== null && peersOf(node, group).length > 0) {
    const mark = valueFileName(values.group, file, 'damaged');
    const operation = { kind: 'create', file: mark, bytes: 0 } as const;
    // A stopped node takes no completion.
    node.diskRouter.submit('values', values.group, [{ ticket: 0, operation }]);
  }
  failNode(node, failure('VALUE_DAMAGED', `${message}, and the node could not wait for it`));
}

/** Has the marked files scrubbed, and lets entries go on once nothing more can be done for their values. */
export function checkMarkedFiles(node: ValuesView, group: Group, replica: Replica): void {
  const { cold } = replica.store.slab;
  const marked = [...cold.files.values()].filter(({ isMarked }) => isMarked);
  if (!replica.hasBegunCheck) for (const file of marked) replica.suspects.add(file);
  replica.hasBegunCheck = true;
  const isDue = (file: ValueFile): boolean => replica.suspects.has(file) || file.sweep !== null;
  if (marked.some(isDue) && 4 * cold.damaged.size < DAMAGED_MAX) return;
  const isSettled = (isLeading(group) || group.raft.leaderMember !== null) && !replica.isOutrun;
  if (cold.damaged.values().some(({ isOverdue }) => !isOverdue || !isSettled)) return;
  cold.isChecking = false;
  startTask(node, replica, removeMarks(cold.group, marked));
}

function* removeMarks(group: number, files: readonly ValueFile[]): Steps {
  for (const file of files) {
    file.isMarked = false;
    yield { kind: 'remove', file: valueFileName(group, file.number, 'damaged') };
  }
}
