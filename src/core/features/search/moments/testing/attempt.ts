/** Sends a replica the attempts of a long search, as a node would. */
import { store } from '../../../../apply/step.ts';
import { type Replica, rowsOf } from '../../../../apply/testing/fixture.ts';
import { COMMAND_FLAG, LABEL_BYTES } from '../../../../command.ts';
import { encodeCommandList } from '../../../../commands/payload.ts';
import { OPERATION } from '../../../../types.ts';

const TURN_WORK = 12_000;

/** One attempt with a small budget. Without words it only continues. */
export function attempt(
  replica: Replica,
  words: readonly string[],
  label: number,
  isRepeated = words.length === 0,
) {
  const flags = COMMAND_FLAG.MAY_POSTPONE | (isRepeated ? COMMAND_FLAG.REPEATED : 0);
  const key = new Uint8Array(LABEL_BYTES).fill(label);
  const value =
    words.length === 0 ? new Uint8Array(0) : encodeCommandList([{ words, protocol: 2 }]);
  const { state, out } = replica;
  Object.assign(state.budget, { spent: 0, limit: TURN_WORK });
  replica.read([{ operation: OPERATION.READ_COMMANDS, flags, key, value }]);
  while (state.paused !== null) {
    state.budget.spent = 0;
    store.step(state, { kind: 'resume' }, 0 as never, out);
  }
  state.budget.limit = Number.POSITIVE_INFINITY;
  return rowsOf(out.reads)[0]!;
}
