/**
 * Repairs damaged values one by one (core/engine/cold/damage.ts has the store's part).
 *
 *   read it again ─► ask the members in turn ─► a copy matches ─► it is in memory, and a snapshot is due
 *                                            └► none does ─────► it is *overdue*, and is tried again later
 *
 * 1. Requests wait for the first attempt. Afterwards reads fail, and the leader refuses writes (admission.ts).
 * 2. The leader declares a value lost once its own bytes were wrong, and every member has said that it has no
 *    good copy. A read error proves nothing, and neither does a member's silence.
 * 3. If an entry waits for an overdue value, the replica takes the state of a member that is ahead (damage.ts).
 * 4. Below the feature level, no member is asked, and every damaged value leads to rule 3.
 */
import { SINCE } from '../../core/capabilities.ts';
import { encodeCommand } from '../../core/command.ts';
import { findOwners, OF_INDEX } from '../../core/engine/cold/damage.ts';
import { encodeValueId } from '../../core/engine/cold/value-id.ts';
import type { Damage } from '../../core/engine/cold/values.ts';
import { hasCapability } from '../../core/engine/databases.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { REPAIR_TYPE, VERDICT, type Verdict } from '../../core/repair/codec.ts';
import { type Member, OPERATION } from '../../core/types.ts';
import { wake } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { mayProposeOwn, proposeOwn } from '../proposals/own-entries.ts';
import { stepStore } from '../requests/store-jobs.ts';
import { peersOf, takeStateOf } from './damage.ts';
import { type Repair, type Replica, repairOf, type Steps } from './state.ts';
import { readAgain } from './supply.ts';
import { inTurns, startTask } from './tasks.ts';
import type { ValuesView } from './view.ts';

/** A replica repairs so many values at once, besides the one that its store waits for. */
const REPAIRS_MAX = 8;
/** The next member is asked after so many heartbeats without an answer, or after one if this member was silent before. */
const ANSWER_HEARTBEATS = 3;
const RETRY_MS = 1000;
/** The search for the key of a blob is repeated after so many times `valueSettleMs`. */
const SEARCH_REST = 6;

/** Starts the attempts that are due. */
export function repairValues(node: ValuesView, group: Group, replica: Replica): void {
  const { cold } = group.store.slab;
  const start = (damage: Damage): void => {
    const repair = repairOf(replica, damage);
    if (node.now < repair.dueAt) return;
    repair.dueAt = Number.POSITIVE_INFINITY;
    replica.repairing++;
    startTask(node, replica, attempt(node, group, replica, repair), true);
  };
  if (cold.isClosing || group.rebuild !== null) return;
  if (cold.awaited !== null) start(cold.awaited);
  // New ones go first, because requests may wait for them.
  for (const isOverdue of [false, true]) {
    for (const damage of cold.damaged.values()) {
      if (replica.repairing >= REPAIRS_MAX) return;
      if (damage.isOverdue === isOverdue) start(damage);
    }
  }
}

function* attempt(node: ValuesView, group: Group, replica: Replica, repair: Repair): Steps {
  const { damage } = repair;
  const { store } = group;
  const { cold } = store.slab;
  const own = yield* readAgain(cold, damage);
  if (!own.isValid && !damage.isOverdue) node.values.damageFindings++;
  repair.value ??= own.value;
  repair.answers.clear();
  const asked = hasCapability(store, SINCE.valueRepair) ? peersOf(node, group) : null;
  if (asked !== null) yield* ask(node, group, repair, asked);
  if (cold.has(damage) && !cold.isClosing && repair.value !== null) {
    stepStore(node, store, { kind: 'repair', id: damage.id, value: repair.value });
    node.values.repairs += Number(!own.isValid);
    // The last snapshot still names the damaged place.
    group.saving.freesSpace = true;
    wake(node, group);
  } else if (cold.has(damage) && !cold.isClosing) {
    const isNeeded = cold.isChecking || (cold.awaited === damage && damage.isOverdue);
    // A read that waits fails now. An entry waits again, and is seen by the next attempt.
    if (cold.awaited === damage && !damage.isOverdue) cold.awaited = null;
    const isFirst = !damage.isOverdue;
    damage.isOverdue = true;
    damage.mayPass = mayPass(node, group, repair);
    if (asked === null) takeStateOf(node, group, replica, null);
    else if (isNeeded) takeStateOf(node, group, replica, aheadOf(group, repair, asked));
    if (damage.owner === null) yield* findKeys(node, replica, repair);
    if (own.isWrong && asked !== null && hasNoCopy(group, repair, asked))
      yield* declareLost(node, group, replica, damage);
    // A replica that has handed its leadership over must ask for the state before the balancer returns it.
    const isUrgent = isFirst || (isNeeded && replica.isOutrun);
    repair.dueAt = node.now + (isUrgent ? node.config.heartbeatMs : RETRY_MS);
  }
  replica.repairing--;
}

/** It asks one member after the other, so that usually only one sends the value. */
function* ask(node: ValuesView, group: Group, repair: Repair, members: readonly Member[]): Steps {
  const { cold } = group.store.slab;
  const { damage, answers } = repair;
  const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.WANT_VALUE, group: group.id };
  const isOpen = (until: number): boolean =>
    node.now < until && repair.value === null && cold.has(damage) && !cold.isClosing;
  const isSilent = ({ id }: Member): number => Number(node.values.silent.has(id));
  for (const member of members.toSorted((left, right) => isSilent(left) - isSilent(right))) {
    const until = node.now + (isSilent(member) ? 1 : ANSWER_HEARTBEATS) * node.config.heartbeatMs;
    if (!isOpen(until)) return;
    node.peers!.send(member, head, [encodeValueId(damage.id)]);
    node.values.silent.add(member.id);
    while (isOpen(until) && !answers.has(member.store)) yield 'next-slice';
  }
  const until = node.now + node.config.electionTimeoutMs;
  while (isOpen(until) && members.some(({ store }) => !answers.has(store))) yield 'next-slice';
}

const aheadOf = ({ store }: Group, { answers }: Repair, members: readonly Member[]): Member[] =>
  members.filter((it) => (answers.get(it.store)?.appliedIndex ?? 0) > store.appliedIndex);

/** Whether no member has confirmed the damage, or one has gone past the value. Below the feature level, that is always so. */
function mayPass(node: ValuesView, group: Group, { answers }: Repair): boolean {
  const said = [...answers.values()];
  const isPast = ({ verdict, appliedIndex }: Verdict): boolean =>
    verdict === VERDICT.ABSENT && appliedIndex > group.store.appliedIndex;
  const isConfirmed = said.some(({ verdict }) => verdict === VERDICT.NO_COPY) && !said.some(isPast);
  return !isConfirmed && peersOf(node, group).length > 0;
}

/** Rule 2. A member that lacks the record gets it from the log, unless the log no longer reaches it. */
function hasNoCopy({ raft }: Group, { answers }: Repair, members: readonly Member[]): boolean {
  return members.every(({ store }) => {
    const answer = answers.get(store);
    if (answer?.verdict === VERDICT.ABSENT) return answer.appliedIndex < raft.log.baseIndex;
    return answer?.verdict === VERDICT.NO_COPY;
  });
}

/** One walk serves all blobs whose keys are not known. */
function* findKeys(node: ValuesView, replica: Replica, { searchAt }: Repair): Steps {
  if (node.now < searchAt) return;
  const { store } = replica;
  const { cold } = store.slab;
  const blobs = [...cold.damaged.values()].filter(({ owner }) => owner === null);
  const nextAt = node.now + SEARCH_REST * node.config.valueSettleMs;
  for (const blob of blobs) repairOf(replica, blob).searchAt = nextAt;
  const ids = blobs.map(({ id }) => id);
  yield* inTurns(
    findOwners(store, ids, (id, owner) => {
      const blob = blobs[ids.indexOf(id)]!;
      blob.owner = owner;
      if (owner === OF_INDEX && cold.has(blob)) replica.suspects.add(cold.files.get(blob.file)!);
    }),
  );
}

/** Entries use the blobs of leases and indexes where they cannot fail. So the first are never lost, and indexes are built again. */
function* declareLost(node: ValuesView, group: Group, replica: Replica, damage: Damage): Steps {
  const { cold } = group.store.slab;
  const isOfIndex = damage.owner === OF_INDEX;
  const isOfKey = ({ owner }: Damage): boolean => owner !== null && owner !== OF_INDEX;
  const isUnchecked = replica.suspects.size > 0 || cold.files.get(damage.file)?.sweep !== null;
  // The new build would wait for damaged documents, so those in the same file are found and lost first.
  if (isOfIndex ? isUnchecked || cold.damaged.values().some(isOfKey) : !isOfKey(damage)) return;
  const until = node.now + RETRY_MS;
  const mayGoOn = (): boolean =>
    isLeading(group) && cold.has(damage) && cold.awaited === null && !cold.isClosing;
  // A paused entry may be about to wait for the value again.
  const isReady = (): boolean => group.store.paused === null && mayProposeOwn(group);
  while (mayGoOn() && !isReady() && node.now < until) yield 'next-slice';
  if (!mayGoOn() || !isReady()) return;
  wake(node, group);
  const value = isOfIndex ? OF_INDEX.key : encodeValueId(damage.id);
  // The blob becomes garbage, and must not end the next build too.
  if (isOfIndex) damage.owner = null;
  proposeOwn(node, group, encodeCommand({ operation: OPERATION.LOSE, value }));
}
