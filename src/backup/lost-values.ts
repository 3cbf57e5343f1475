/** Names the lost values of a tool's replica as gaps, and takes them out of its keys (ADR 0129). */
import { randomUUID } from 'node:crypto';
import { attempt } from '../base/attempt.ts';
import { TYPE, viewOf } from '../core/commands/collection.ts';
import {
  findOwners,
  isLost,
  OF_INDEX,
  valueText,
  walkRecords,
} from '../core/engine/cold/damage.ts';
import { idOfRecord, type KeyName, type ValueId } from '../core/engine/cold/value-id.ts';
import { hasGarbage } from '../core/engine/collections/garbage.ts';
import type { StoreState } from '../core/engine/state.ts';
import { recordAt } from '../core/engine/stored-records.ts';
import { PAGES } from '../core/types.ts';
import { escapeControls } from '../terminal/quoting.ts';
import type { Account } from '../transfer/account.ts';
import { type KeyFilter, opener } from './contents.ts';
import type { Replica } from './replica.ts';
import { applyOwn } from './restore/settling.ts';

interface Lost {
  readonly id: ValueId;
  readonly owner: KeyName;
}

type Words = (string | Uint8Array)[];

/** A blob without a key is garbage, or part of an index, which a copy builds again. */
function lostIn(state: StoreState): Lost[] {
  if (state.slab.cold.lost === 0) return [];
  const ids: ValueId[] = [];
  const walk = walkRecords(
    state,
    ({ coldBytes }) => coldBytes > 0,
    (record, database) => {
      if (isLost(record)) ids.push(idOfRecord(record, database));
      return false;
    },
  );
  Array.from(walk);
  const lost: Lost[] = ids.filter((id) => id.database !== PAGES).map((id) => ({ id, owner: id }));
  const blobs = ids.filter((id) => id.database === PAGES);
  if (blobs.length > 0)
    Array.from(findOwners(state, blobs, (id, owner) => lost.push({ id, owner })));
  return lost.filter(({ owner }) => owner !== OF_INDEX);
}

/** A run may load a group several times, and names each value once. */
const NAMED = new WeakMap<Account, Set<string>>();

/** Reports each lost value of the wanted keys as a gap. */
export function nameLost(state: StoreState, account: Account, wants: KeyFilter | null = null) {
  const named = NAMED.getOrInsertComputed(account, () => new Set());
  for (const { id, owner } of lostIn(state)) {
    const name = `${id.database} ${Buffer.from(id.key).toString('hex')} ${state.config.group}`;
    if (named.has(name) || wants?.(owner.database, owner.key, 0, owner.key.length) === false)
      continue;
    named.add(name);
    const isWhole = id.database === PAGES && removalsOf(state, owner).length === 0;
    const text = `${valueText(id, owner)} is lost${isWhole ? ', and with it the whole key' : ''}`;
    account.miss({ part: 'keys', text: escapeControls(text) });
  }
}

/**
 * Removes each lost element of a list, a hash or a stream, and any other key with a lost value. That takes
 * entries that the log does not have, so the replica cannot apply the log afterwards.
 */
export function leaveOutLost(replica: Replica): Replica {
  const { state } = replica;
  if (state.slab.cold.lost === 0) return replica;
  const lost = lostIn(state);
  // The removal of a document would need the lost parts of its index.
  if (lost.length < state.slab.cold.lost) state.hooks.derived?.discard();
  for (const { id, owner } of lost) {
    for (const words of id.database === PAGES ? removalsOf(state, owner) : [])
      applyOwn(replica, words, owner.database);
  }
  for (const { owner } of lostIn(state)) applyOwn(replica, ['DEL', owner.key], owner.database);
  // Each entry frees some of the removed elements.
  do applyOwn(replica, ['EXISTS', '']);
  while (hasGarbage(state));
  return replica;
}

/** The commands that remove the lost elements of a key. There are none if its type has no such command, or a name is lost. */
function removalsOf(state: StoreState, { database, key }: KeyName): Words[] {
  const record = attempt(() => recordAt(state, database, key));
  if (record === null) return [];
  const type = record.bytes[record.valueAt];
  const { cells } = opener(state)(record);
  const [mark, commands, fields]: [string, Words[], Uint8Array[]] = [randomUUID(), [], []];
  for (let has = cells.seek(0), rank = 0; has; has = cells.next(), rank++) {
    const name = attempt(() => viewOf(cells.key).slice());
    if (name === null) return [];
    if (attempt(() => cells.value.source) !== null) continue;
    if (type === TYPE.LIST) commands.push(['LSET', key, `${rank}`, mark]);
    else if (type === TYPE.HASH) fields.push(name);
    else if (type === TYPE.STREAM) commands.push(['XDEL', key, streamIdText(name)]);
  }
  if (fields.length > 0) commands.push(['HDEL', key, ...fields]);
  if (type === TYPE.LIST && commands.length > 0) commands.push(['LREM', key, '0', mark]);
  return commands;
}

function streamIdText({ buffer }: Uint8Array): string {
  const id = new DataView(buffer);
  return `${id.getBigUint64(0)}-${id.getBigUint64(8)}`;
}
