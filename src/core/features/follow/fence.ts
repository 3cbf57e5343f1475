/**
 * A group that follows another server refuses other writers, and removes no key by itself (ADR 0073).
 *
 * The source may have renewed a key whose time is up here. So only its commands remove keys. Until
 * the cut-over, deadlines are judged at time 0, and a time to live still counts from log time.
 *
 * A group that is being restored refuses its clients (ADR 0035). The store decides that, not the node.
 * A new leader takes requests before it has applied its log, so only the log's order shows whether a
 * restore had begun. A group that awaits a restore is closed from its first entry on, until it has a record.
 *
 * The fence repeats the catalog's records in plain fields, so that asking it costs no call.
 */

import { latin1 } from '../../commands/arguments.ts';
import { COMMAND, hasFlag } from '../../commands/row.ts';
import { RESTORE_RECORD } from '../../commands/whole-group.ts';
import { readCatalog } from '../../engine/catalog.ts';
import type { StoreState } from '../../engine/state.ts';
import { ETCD_ERROR, type EtcdError, GRPC } from '../../etcd/errors.ts';
import { STATUS } from '../../types.ts';
import { etcdShareOf } from '../etcd/public.ts';
import { attemptIn } from './backup.ts';
import { INCOMPLETE, type Incompleteness, incompletenessOf } from './completeness.ts';
import { FOLLOW_RECORD, type FollowRecord, PHASES, readFollowRecord } from './phases.ts';

const NONE = new Uint8Array(0);

export const COPYING: EtcdError = {
  code: GRPC.FAILED_PRECONDITION,
  text: 'apex-kv: the first copy into this cluster is unfinished, so a snapshot would lack keys; let `kv import` or the standby finish it, or save the source',
};

const REFUSALS: Readonly<Record<Incompleteness, EtcdError>> = {
  awaiting: ETCD_ERROR.RESTORING,
  restoring: ETCD_ERROR.RESTORING,
  copying: COPYING,
  emptied: {
    code: GRPC.FAILED_PRECONDITION,
    text: `apex-kv: this cluster is ${INCOMPLETE.emptied}, so a snapshot would lack keys; save the active cluster`,
  },
};

/** The attempt of a group that awaits its restore. No request can name it: it is not Latin-1. */
const NO_ATTEMPT = '∅';

/** The attempt that is filling the group. Null: the group is open. */
function fillingAttemptOf(state: StoreState): string | null {
  const record = readCatalog(state, RESTORE_RECORD);
  const unwritten = state.settings?.awaitsRestore === true ? ['filling', NO_ATTEMPT] : [];
  const [word, attempt] = record === null ? unwritten : latin1(record.value).split(' ');
  return word === 'filling' ? attempt! : null;
}

/** Whether the group refuses the writers of any API. */
export const isFenced = (state: StoreState): boolean =>
  state.fence.refusesWrites || etcdShareOf(state).refusesWrites;

export const followRecordOf = (state: StoreState): FollowRecord =>
  readFollowRecord(readCatalog(state, FOLLOW_RECORD)?.value ?? NONE);

/** Call it when the catalog has changed. It holds for the entry's next command already. */
export function loadFence(state: StoreState): void {
  const { fence, scratch } = state;
  const { phase, api } = followRecordOf(state);
  const { refusesWrites, holdsExpiry } = PHASES[api === 'etcd' ? 'none' : phase];
  const ofEtcd = PHASES[api === 'redis' ? 'none' : phase];
  if (holdsExpiry !== fence.holdsExpiry) {
    scratch.transaction.logTime = holdsExpiry ? 0 : state.logTime;
  }
  fence.refusesWrites = refusesWrites;
  fence.holdsExpiry = holdsExpiry;
  fence.isRestoring = fillingAttemptOf(state) !== null;
  // A move into one API leaves the other open (ADR 0073).
  const etcd = etcdShareOf(state);
  const incomplete = incompletenessOf(state, 'etcd');
  etcd.refusesWrites = ofEtcd.refusesWrites;
  etcd.holdsLeases = ofEtcd.holdsExpiry;
  etcd.snapshotRefusal = incomplete === null ? null : REFUSALS[incomplete];
}

/** The status that refuses the step of a restore or a move in [at, end), or OK. */
export function admitStep(state: StoreState, at: number, end: number): number {
  const { list } = state.scratch.transaction;
  list.begin(list.bytes, at, end);
  list.skipConditions();
  const first = list.next();
  const leads = hasFlag(first, COMMAND.FILLS);
  if (!leads && list.commands > 1) return STATUS.MALFORMED;
  if (first.passesFence) return state.fence.isRestoring ? STATUS.RESTORING : STATUS.OK;
  if (isFenced(state)) return STATUS.READ_ONLY;
  if (!leads) return STATUS.OK;
  return fillingAttemptOf(state) === attemptIn(list.args) ? STATUS.OK : STATUS.RESTORING;
}
