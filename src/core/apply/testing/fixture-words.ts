/** Test helpers for commands as words. */
import type { Millis } from '../../../base/units.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { OPERATION } from '../../types.ts';
import { store } from '../step.ts';
import { type Command, commandsEntry, type Replica } from './fixture.ts';

/** A string stands for its words. */
export type Words = string | readonly string[];

export const call = (...commands: Words[]): Command => ({
  operation: OPERATION.COMMANDS,
  value: encodeCommandList(
    commands.map((it) => ({ words: typeof it === 'string' ? it.split(' ') : it })),
  ),
});

/** The same commands as a read, which is not logged. */
export const readCall = (...commands: Words[]): Command => ({
  ...call(...commands),
  operation: OPERATION.READ_COMMANDS,
});

export const reply = (replica: Replica, ...commands: Words[]): string =>
  replica.one(call(...commands)).value.slice(RESULT_HEAD_BYTES);

/** Applies an entry with `limit` units for each step. Returns the number of steps. */
export function runInSlices(replica: Replica, commands: readonly Command[], limit: number): number {
  const { state, out } = replica;
  const entry = commandsEntry(state.appliedIndex + 1, state.logTime, commands);
  state.budget.limit = limit;
  state.budget.spent = 0;
  replica.step({ kind: 'apply', entry, reads: null });
  let steps = 1;
  for (; state.paused !== null; steps++) {
    state.budget.spent = 0;
    store.step(state, { kind: 'resume' }, 0 as Millis, out);
  }
  state.budget.limit = Number.POSITIVE_INFINITY;
  return steps;
}
