/**
 * Sends a member the bytes of a value that is damaged there, and takes such answers (repair.ts).
 *
 * Any replica answers, whatever it has applied, and also while it is being rebuilt: the receiver checks the bytes.
 */

import { equalBytes } from '../../base/bytes.ts';
import type { LogIndex } from '../../base/units.ts';
import type { DiskCompletion } from '../../core/disk.ts';
import {
  isLost,
  isValueOf,
  locateValue,
  noteDamage,
  storedItemOf,
} from '../../core/engine/cold/damage.ts';
import { checkStored, FRAME_BYTES, readStored } from '../../core/engine/cold/file-format.ts';
import {
  decodeValueId,
  encodeValueId,
  isRecordOf,
  type ValueId,
  valueIdBytes,
} from '../../core/engine/cold/value-id.ts';
import { type ColdValues, READ_ATTEMPTS, type StoredItem } from '../../core/engine/cold/values.ts';
import { itemDatabase } from '../../core/engine/snapshot/items.ts';
import { newRecordView, type RecordView } from '../../core/engine/table/record.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import {
  decodeVerdict,
  encodeVerdict,
  REPAIR_TYPE,
  VERDICT,
  VERDICT_BYTES,
} from '../../core/repair/codec.ts';
import type { Member } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { repairOf, type Steps } from './state.ts';
import { replicaOf, startTask } from './tasks.ts';
import type { ValuesView } from './view.ts';

/** A node reads so many values for others at once. It drops further requests, and their senders ask again. */
const SUPPLIES_MAX = 32;

export const isAboutValue = ({ type }: PeerFrameView): boolean =>
  type === REPAIR_TYPE.WANT_VALUE || type === REPAIR_TYPE.VALUE;

export function receiveAboutValue(
  node: ValuesView,
  group: Group | null,
  view: PeerFrameView,
  from: Member,
): void {
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  const isWanted = view.type === REPAIR_TYPE.WANT_VALUE;
  const answer = isWanted ? null : decodeVerdict(body);
  const id = decodeValueId(body.subarray(isWanted ? 0 : VERDICT_BYTES));
  if (id === null || (!isWanted && answer === null)) node.counters.badFrames++;
  if (id === null || node.phase !== 'serving') return;
  if (group === null) {
    if (isWanted) reply(node, { to: from, group: view.group, id }, VERDICT.NO_COPY, 0);
    return;
  }
  const replica = replicaOf(node, group.store, group.files);
  if (isWanted && node.values.supplies < SUPPLIES_MAX && !group.store.slab.cold.isClosing)
    startTask(node, replica, supply(node, group, from, id), true);
  if (answer === null) return;
  node.values.silent.delete(from.id);
  const encoded = encodeValueId(id);
  const damage = group.store.slab.cold.damaged
    .values()
    .find((it) => it.id.valueCrc === id.valueCrc && equalBytes(encodeValueId(it.id), encoded));
  if (damage === undefined) return;
  const repair = repairOf(replica, damage);
  const value = body.subarray(VERDICT_BYTES + valueIdBytes(id)).subarray(0, id.valueBytes);
  repair.answers.set(from.store, answer);
  if (answer.verdict === VERDICT.COPY && isValueOf(id, value)) repair.value = value.slice();
  for (const task of node.values.tasks) {
    if (task.isRepair && task.waitsFor === 'next-slice') task.waitsFor = 'next-turn';
  }
}

function* supply(node: ValuesView, group: Group, to: Member, id: ValueId): Steps {
  node.values.supplies++;
  // The store may be in the middle of a command now.
  yield 'next-turn';
  const found = yield* findCopy(group, id);
  const { rebuild, store } = group;
  const [request, index] = [{ to, group: group.id, id }, rebuild === null ? store.appliedIndex : 0];
  if (typeof found === 'number') reply(node, request, found, index);
  else reply(node, request, VERDICT.COPY, index, found);
  node.values.supplies--;
}

/** Returns the value, or a VERDICT. */
function* findCopy(
  { store, rebuild, files, install }: Group,
  id: ValueId,
): Steps<Uint8Array | number> {
  const { cold } = store.slab;
  const record = locateValue(store, id)?.record;
  if (record === undefined) {
    const isReceiving = files.receiving !== null || install.incoming !== null;
    const isStuck = rebuild !== null || cold.awaited?.isOverdue === true;
    const verdict = isStuck ? VERDICT.NO_COPY : VERDICT.ABSENT;
    return readAhead(cold, id) ?? (isReceiving ? VERDICT.UNKNOWN : verdict);
  }
  if (!record.isCold) return valueIn(record).slice();
  if (isLost(record)) return VERDICT.NO_COPY;
  const own = yield* readAgain(cold, storedItemOf(record, id.database));
  const stub = own.isValid ? undefined : locateValue(store, id)?.record;
  if (stub?.isCold && !isLost(stub)) noteDamage(store, stub, id.database);
  // The value may have moved during the read.
  return own.value ?? (own.isWrong && stub?.isCold ? VERDICT.NO_COPY : VERDICT.UNKNOWN);
}

const valueIn = ({ bytes, valueAt, valueBytes }: RecordView): Uint8Array =>
  bytes.subarray(valueAt, valueAt + valueBytes);

/** A follower meets damage when an entry needs the value. Others may have applied it by then, but still have what they read for it. */
function readAhead({ prefetched }: ColdValues, id: ValueId): Uint8Array | null {
  const item = newRecordView();
  for (const bytes of prefetched.values()) {
    if (bytes.length === 0 || readStored(bytes, 0, item) < 0) continue;
    // A change of the expiry leaves an older revision in the item.
    item.revision = Math.max(item.revision, id.revision);
    if (!isRecordOf(item, id)) continue;
    if (itemDatabase(bytes, FRAME_BYTES) === id.database) return valueIn(item);
  }
  return null;
}

/**
 * Reads a stored item past the cache, several times, because a misdirected read is transient. `isValid`: all of
 * it is right. `isWrong`: each read has succeeded, and has returned another value.
 */
export function* readAgain(cold: ColdValues, item: StoredItem) {
  const { id, offset, valueAt, storedBytes: length } = item;
  const file = cold.files.get(item.file)?.name;
  let isWrong = file !== undefined;
  for (let attempt = 0; file !== undefined && attempt < READ_ATTEMPTS; attempt++) {
    const { code, bytes }: DiskCompletion = yield {
      kind: 'read',
      file,
      offset,
      length,
      fresh: true,
    } as const;
    const value = bytes.subarray(valueAt, valueAt + id.valueBytes);
    if (isValueOf(id, value))
      return { value, isValid: checkStored(bytes, 0, item, newRecordView()) > 0, isWrong: false };
    isWrong &&= code === 'OK';
  }
  return { value: null, isValid: false, isWrong };
}

interface Request {
  readonly to: Member;
  readonly group: number;
  readonly id: ValueId;
}

function reply(
  node: ValuesView,
  { to, group, id }: Request,
  verdict: number,
  index: number,
  ...value: Uint8Array[]
) {
  const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.VALUE, group };
  const start = encodeVerdict({ verdict, appliedIndex: index as LogIndex });
  node.peers!.send(to, head, [start, encodeValueId(id), ...value]);
}
