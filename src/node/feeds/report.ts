/**
 * What one entry means to a node without the log, and its bytes (docs/internals/protocol/peers.md#feeds).
 */

import { getU32, getU64 } from '../../base/bytes.ts';
import { encodeFields, type Field, FieldReader } from '../../core/body-fields.ts';
import {
  COMMAND_FLAG,
  LABEL_BYTES,
  LABELLED_TICKET_BYTES,
  newCommandView,
  readCommand,
} from '../../core/command.ts';
import type { Published } from '../../core/engine/messages.ts';
import { NOTIFICATIONS_LOST } from '../../core/engine/notifier.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryCount, entryKind } from '../../core/entry.ts';
import type { ResultLane } from '../../core/results.ts';
import { OPERATION } from '../../core/types.ts';
import { KIND, type Report } from '../group-state/feed.ts';

export const FEED_TYPE = {
  WANT: 1,
  PULL: 2,
  REPORTS: 3,
  /** These two are for watch/backfill.ts. */
  ASK_EVENTS: 6,
  EVENTS: 7,
} as const;

export const ANSWER_FLAG = {
  /** More bytes of its only report follow. */
  PARTIAL: 1,
  /** It ends with all that the replica has applied. */
  CURRENT: 2,
  /** The replica has not applied as much as the asking node has had. */
  BEHIND: 4,
  /** The leader's log has not even that much, so entries were lost (`unsafe` durability). */
  START_OVER: 8,
} as const;

export const ALL_KINDS = KIND.MESSAGES | KIND.CHANGES;

const MESSAGE = { PLAIN: 0, SHARD: 1, ABOUT_KEY: 2, LOST: 3 } as const;
export const NOTHING = new Uint8Array(0);

export function withKinds(report: Report, kinds: number): Report {
  const hasChanges = (kinds & KIND.CHANGES) !== 0;
  return {
    ...report,
    kinds,
    messages: (kinds & KIND.MESSAGES) === 0 ? NOTHING : report.messages,
    changes: hasChanges ? report.changes : NOTHING,
    results: hasChanges ? report.results : NOTHING,
  };
}

/** Pieces that together are the report as fields. Its content is not copied. */
export function reportPieces(report: Report): Uint8Array[] {
  const { previous, index, previousRevision, revision, kinds, messages, changes, results } = report;
  return [
    encodeFields([previous, index, previousRevision, revision, kinds, messages.length]),
    messages,
    encodeFields([changes.length]),
    changes,
    encodeFields([results.length]),
    results,
  ];
}

export const readReport = (reader: FieldReader): Report => ({
  previous: reader.number(),
  index: reader.number(),
  previousRevision: reader.number(),
  revision: reader.number(),
  kinds: reader.number() & ALL_KINDS,
  messages: reader.bytes(),
  changes: reader.bytes(),
  results: reader.bytes(),
});

export function encodeMessages(messages: readonly Published[]): Uint8Array {
  const fields: Field[] = [];
  for (const message of messages) {
    const { isShard, channel, payload, about } = message;
    if (message === NOTIFICATIONS_LOST) fields.push(MESSAGE.LOST);
    else if (about === null) fields.push(isShard ? MESSAGE.SHARD : MESSAGE.PLAIN, channel, payload);
    else fields.push(MESSAGE.ABOUT_KEY, channel, payload, about.database, about.key);
  }
  return fields.length === 0 ? NOTHING : encodeFields(fields);
}

/** Adds copies to `target`. */
export function readMessages(bytes: Uint8Array, target: Published[]): void {
  const reader = new FieldReader(bytes);
  const copy = (): Uint8Array => new Uint8Array(reader.bytes());
  while (reader.hasMore) {
    const kind = reader.number();
    if (kind === MESSAGE.LOST) {
      target.push(NOTIFICATIONS_LOST);
      continue;
    }
    const [channel, payload] = [copy(), copy()];
    const about = kind === MESSAGE.ABOUT_KEY ? { database: reader.number(), key: copy() } : null;
    if (reader.isValid) target.push({ isShard: kind === MESSAGE.SHARD, channel, payload, about });
  }
}

/** Names a write of a node's waiters (waiters/requests.ts). */
export interface Label {
  readonly node: number;
  readonly nonce: number;
  readonly number: number;
}

/** Visits each labelled write of an applied entry, whose results start at row `first`. */
export function forEachLabel(
  entry: Uint8Array,
  first: number,
  visit: (label: Label, row: number) => void,
): void {
  if (entryKind(entry) !== ENTRY_KIND.COMMANDS) return;
  const view = newCommandView();
  const end = first + entryCount(entry);
  let at = ENTRY_HEADER_BYTES;
  for (let row = first; row < end && readCommand(entry, at, entry.length, view); row++) {
    at += view.size;
    const isLabel = view.keyBytes === LABEL_BYTES || view.keyBytes === LABELLED_TICKET_BYTES;
    if (view.operation !== OPERATION.COMMANDS || !isLabel) continue;
    if ((view.flags & COMMAND_FLAG.AUTHOR) !== 0) continue;
    const { keyAt } = view;
    const [node, nonce] = [getU32(entry, keyAt), getU32(entry, keyAt + 4)];
    visit({ node, nonce, number: getU64(entry, view.valueAt - 8) }, row);
  }
}

export function encodeResults(entry: Uint8Array, lane: ResultLane, first: number): Uint8Array {
  const fields: Field[] = [];
  forEachLabel(entry, first, ({ node, nonce, number }, row) => {
    const isShort = lane.isShort(row);
    fields.push(node, nonce, number, Number(isShort), lane.status[row]!, lane.revision[row]!);
    fields.push(isShort ? NOTHING : lane.value(row));
  });
  return fields.length === 0 ? NOTHING : encodeFields(fields);
}

export interface LabelledResult extends Label {
  /** Its value was too large to keep. */
  readonly isShort: boolean;
  readonly status: number;
  readonly revision: number;
  readonly value: Uint8Array;
}

export function* readResults(bytes: Uint8Array): Generator<LabelledResult> {
  for (const reader = new FieldReader(bytes); reader.hasMore;) {
    const result = {
      node: reader.number(),
      nonce: reader.number(),
      number: reader.number(),
      isShort: reader.number() === 1,
      status: reader.number(),
      revision: reader.number(),
      value: reader.bytes(),
    };
    if (reader.isValid) yield result;
  }
}
