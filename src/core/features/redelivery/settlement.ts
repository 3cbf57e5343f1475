/**
 * The request with which a node settles its held pops, and the result that it gets.
 *
 * The request goes through the log, often to another node. Released logs hold it as the commands of
 * table.ts, so that stays its encoding. Only this file reads their replies.
 */

import { encodeCommandList } from '../../commands/payload.ts';
import { repliesIn } from '../../commands/result-reader.ts';
import { cutIntoParts, TICKET_BYTES } from './held-pop.ts';

/** Each list has its tickets back to back, and may be empty. The store handles the lists in this order. */
export interface Settlement {
  /** The store forgets these pops, and gives the node a copy of each. */
  readonly release: Uint8Array;
  /** The store forgets these pops. */
  readonly confirm: Uint8Array;
  /** The node still waits for the clients of these pops. */
  readonly renew: Uint8Array;
  /** The store holds this released pop again. */
  readonly restore: { readonly ticket: Uint8Array; readonly copy: Uint8Array } | null;
  /** The elements of these pops go back to their keys. */
  readonly giveBack: Uint8Array;
}

export interface Settled {
  /** For each released ticket, a view of the pop's copy. It is null if the store had none to give. */
  readonly copies: readonly (Uint8Array | null)[];
  /** False if some pops of `giveBack` need another request. */
  readonly areAllReturned: boolean;
}

/** The value of a COMMANDS operation. It is null if there is nothing to settle. */
export function encodeSettlement(settlement: Settlement): Uint8Array | null {
  const { release, confirm, renew, restore, giveBack } = settlement;
  const commands: { words: (string | Uint8Array)[] }[] = [];
  const add = (name: string, tickets: Uint8Array, parts: readonly Uint8Array[] = []): void => {
    if (tickets.length > 0) commands.push({ words: ['REDELIVER', name, tickets, ...parts] });
  };
  add('RELEASE', release);
  add('CONFIRM', confirm);
  add('RENEW', renew);
  if (restore !== null) add('COPY', restore.ticket, cutIntoParts(restore.copy));
  add('RETURN', giveBack);
  return commands.length === 0 ? null : encodeCommandList(commands);
}

/** `result` is the value of the settlement's result row. */
export function decodeSettled({ release, giveBack }: Settlement, result: Uint8Array): Settled {
  const replies = repliesIn(result);
  if (release.length > 0) replies.nextInteger();
  const copies = Array.from({ length: release.length / TICKET_BYTES }, () => replies.nextBulk());
  // The other replies have one line each, and RETURN's count comes last.
  let unreturned = 0;
  while (giveBack.length > 0 && replies.hasMore) unreturned = replies.nextInteger();
  return { copies, areAllReturned: unreturned === 0 };
}
