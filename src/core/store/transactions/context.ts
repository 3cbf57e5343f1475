/** What the commands of a running transaction work with. One per store, reused. */
import { TxReader } from '../../transaction.ts';
import { Draft } from './draft.ts';
import { TxRows } from './rows.ts';

export interface TxContext {
  /** Stands at the running command. */
  readonly command: TxReader;
  readonly draft: Draft;
  readonly rows: TxRows;
  /** The time that TTL counts from. Between entries it is later than log time. */
  now: number;
  /** As in ReadTimes. */
  logTime: number;
  sentAt: number;
}

export function newTxContext(): TxContext {
  const parts = { command: new TxReader(), draft: new Draft(), rows: new TxRows() };
  return { ...parts, now: 0, logTime: 0, sentAt: 0 };
}

/** Sets the times for the commands of an entry and the reads between them. */
export function setEntryTime(context: TxContext, stamp: number): void {
  context.now = stamp;
  context.logTime = stamp;
  context.sentAt = 0;
}
