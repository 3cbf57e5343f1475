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
}

export function newTxContext(): TxContext {
  return { command: new TxReader(), draft: new Draft(), rows: new TxRows(), now: 0 };
}
