/**
 * A value has one revision (client-oracle). The reply to its write and every reply that shows it
 * must agree.
 */
import type { RequestView } from '../../../src/core/protocol/client.ts';
import type { ReplyReader } from '../../../src/core/protocol/replies.ts';
import { REPLY, REQUEST } from '../../../src/core/protocol/wire.ts';
import { STATUS } from '../../../src/core/types.ts';
import { violate } from '../../check/online/violate.ts';
import { textIn } from '../../check/reference/commands.ts';

/** Selects the keys whose values are unique (actions.ts) and keep their deadline. */
const FIRST_LETTER = 0x6b;
/** This prefix identifies a value. */
const NAME_BYTES = 24;

export class Revisions {
  readonly #known = new Map<string, number>();

  /** Row `row` of `reader` answers `request`. Plain replies name no revision. */
  check({ command, key, value }: RequestView, reader: ReplyReader, row: number): void {
    if (key[0] !== FIRST_LETTER || reader.command[row] !== REPLY.RESULT) return;
    const isWritten = command === REQUEST.PUT || command === REQUEST.COMPARE_AND_SWAP;
    const isDone = isWritten && reader.status[row] === STATUS.OK;
    const held = isDone ? value : reader.value(row);
    if (held.length === 0) return;
    const name = textIn(held, 0, Math.min(held.length, NAME_BYTES));
    const revision = reader.revision[row]!;
    const place = `${textIn(key, 0, key.length)} ${name}`;
    const known = this.#known.get(place);
    if (known === undefined && revision > 0) this.#known.set(place, revision);
    else if (known !== revision) {
      violate('client-oracle', `${place} has revision ${revision}, and had ${known ?? 'none'}`);
    }
  }
}
