/** One key of a draft (draft.ts): its record as the request found it, and what the request has made of it. */
import { TYPE } from '../../commands/collection.ts';
import type { OpenCollection } from '../collections/open-collection.ts';
import { NO_DEADLINE } from '../table/record.ts';
import type { ValueEdits } from '../value-edits.ts';

const NONE = new Uint8Array(0);

export class DraftKey {
  database = 0;
  key: Uint8Array = NONE;
  keyAt = 0;
  keyBytes = 0;
  hashHigh = 0;
  hashLow = 0;
  /** False for a key that has expired. The next seven fields mean nothing then. */
  exists = false;
  value: Uint8Array = NONE;
  valueAt = 0;
  valueBytes = 0;
  /** Changes on top of `value`, which `valueBytes` includes. Only a large value has them. */
  edits: ValueEdits | null = null;
  deadline = NO_DEADLINE;
  /** A TYPE. A missing key counts as a string. */
  type: number = TYPE.STRING;
  /** Once it is open, it stands for `value`. A missing key may have an empty one, or share one with others. */
  collection: OpenCollection | null = null;
  /** `value` is a region of the slab, which the commit may overwrite. */
  isInSlab = false;
  /** Its record is a stub, so `value` only counts as a region of the slab. It is a borrowed copy. */
  isCold = false;
  /** Nothing is borrowed yet, and `value` has only a collection's skeleton. A new deadline leaves it so. */
  isUnread = false;
  /** The key whose record holds this large value. The commit reuses it for this key alone. */
  origin: DraftKey | null = null;
  /** 0 if the key does not exist. */
  revision = 0;
  /** What the key counts towards the quota. An expired key counts until it is removed. */
  logicalBytes = 0;
  /** What its record counts. */
  storedBytes = 0;
  /** Its record, or 0, and the deadline there. */
  address = 0;
  storedDeadline = NO_DEADLINE;
  /** An earlier request has left it in the draft, and this one has not asked for it yet. */
  isCarried = false;
  isChanged = false;
  /** With `isChanged`: the value is as it was, so derived data need not follow it. */
  hasOnlyNewDeadline = false;
  /** Its record has expired, but is still in the table. */
  wasExpired = false;
  /** It existed or was written. A SET counts even if its expiry had passed. */
  wasTouched = false;
  /** The request reports `wasTouched`, so the key stays in the draft when its database is flushed. */
  isObserved = false;
}

export function makeMissing(key: DraftKey): void {
  key.exists = false;
  key.type = TYPE.STRING;
  key.collection = null;
  key.revision = 0;
  key.logicalBytes = 0;
  key.storedBytes = 0;
  key.address = 0;
  key.isCold = false;
  key.isUnread = false;
  key.isChanged = false;
  key.wasExpired = false;
}

export function isNamed(
  { key, keyAt, keyBytes }: DraftKey,
  bytes: Uint8Array,
  at: number,
): boolean {
  for (let offset = 0; offset < keyBytes; offset++) {
    if (key[keyAt + offset] !== bytes[at + offset]) return false;
  }
  return true;
}
