/**
 * Writes the audit trail: records in the group's catalog, a ring for each kind (ADR 0028).
 *
 * 1. A running command notes its actions. When it has changed something and has an author, their
 *    records are stored under its revision. So an action and its record exist together or not at all.
 * 2. The records pass no draft. No limit can refuse them, and they count nothing for the quota.
 */

import { encodeUtf8 } from '../../../base/text.ts';
import {
  counterName,
  decodeAuthor,
  encodeRecord,
  RECORDS_MAX,
  slotName,
  type TrailRecord,
} from '../../access/audit-record.ts';
import { authorEnd, COMMAND_FLAG } from '../../command.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { type Action, clipped, firstWords } from '../../commands/audit.ts';
import { readCatalog } from '../../engine/catalog.ts';
import { writeCatalog } from '../../engine/catalog-writes.ts';
import { featureState, renewHooks } from '../../engine/hooks.ts';
import type { StoreState } from '../../engine/state.ts';
import { isNamedKey, NAMED_SETTINGS } from '../../named-settings.ts';
import type { ResultLane } from '../../results.ts';
import { plainText } from '../../setting-kinds.ts';
import type { SettingChange } from '../../settings.ts';

const NONE = new Uint8Array(0);
const ERROR_REPLY = 0x2d;

/** Hears of each record that apply adds to the trail. */
export type TrailListener = (group: number, record: TrailRecord) => void;

interface Trail {
  /** What the running command has done. */
  readonly actions: Action[];
  listener: TrailListener | null;
}

export const trailOf = featureState((): Trail => ({ actions: [], listener: null }));

/** The first action of a command asks for the hook at its end. */
function note(state: StoreState, action: Action): void {
  if (trailOf(state).actions.push(action) === 1) renewHooks(state);
}

/** A script may flush any number of times. Each database gets one record. Null: all databases. */
export function noteFlush(state: StoreState, database: number | null): void {
  const { actions } = trailOf(state);
  if (actions.some((it) => it.kind === 'flush' && it.database === database)) return;
  note(state, { kind: 'flush', database, words: [database === null ? 'FLUSHALL' : 'FLUSHDB'] });
}

/** Call it when a command with the trait `audit` has written its reply. */
export function noteCommand(state: StoreState): void {
  const { call, list, progress } = state.scratch.transaction;
  const { command, replyAt } = progress;
  const { arena } = call.out;
  if (arena.bytes[arena.start + replyAt] === ERROR_REPLY) return;
  noteAction(state, command!.audit!(firstWords(list.args), list.database));
}

/** For a command with the flag AUDITED that decides by itself what to record. */
export function noteAction(state: StoreState, action: Action): void {
  const { actions } = trailOf(state);
  // The ring would not keep more.
  const others =
    actions.length < RECORDS_MAX ? [] : actions.filter((it) => it.kind === action.kind);
  if (others.length >= RECORDS_MAX) actions.splice(actions.indexOf(others[0]!), 1);
  note(state, action);
}

/** Call it when the changes are in force. */
export function noteSettings(state: StoreState, changes: readonly SettingChange[]) {
  const { settings } = state;
  const words = changes.flatMap(({ name }) =>
    isNamedKey(name)
      ? [NAMED_SETTINGS[name].name, latin1(encodeUtf8(plainText(settings!.named[name])))]
      : [name === 'quotaBytes' ? 'quota' : withDashes(name), `${settings![name]}`],
  );
  note(state, { kind: 'settings', database: null, words: ['SET', ...words] });
}

const withDashes = (name: string): string => name.replace(/[A-Z]/g, (it) => `-${it.toLowerCase()}`);

/** Rule 1. `scratch.command` describes the command in `entry`, and its result is the last row. */
export function recordActions(state: StoreState, entry: Uint8Array, lane: ResultLane): void {
  const { command } = state.scratch;
  const actions = trailOf(state).actions.splice(0);
  renewHooks(state);
  const revision = lane.revision[lane.count - 1]!;
  if ((command.flags & COMMAND_FLAG.AUTHOR) === 0 || revision === 0) return;
  const author = decodeAuthor(entry.subarray(command.keyAt, authorEnd(command)));
  const time = Math.max(0, state.logTime - state.clockOffset);
  const { notifier } = state;
  state.notifier = null;
  for (const action of actions) {
    append(state, { ...action, ...author, words: clipped(action.words), time, revision });
  }
  state.notifier = notifier;
}

function append(state: StoreState, record: TrailRecord): void {
  const counter = counterName(record.kind);
  const number = Number(latin1(readCatalog(state, counter)?.value ?? NONE));
  writeCatalog(state, slotName(record.kind, number), encodeRecord(record), state.revision);
  writeCatalog(state, counter, latin1Bytes(`${number + 1}`), state.revision);
  trailOf(state).listener?.(state.config.group, record);
}
