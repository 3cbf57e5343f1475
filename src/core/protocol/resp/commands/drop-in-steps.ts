/**
 * FT.DROPINDEX DD outside MULTI lets later entries delete the keys of a large index, so that other
 * requests run in between. The connection asks until they are gone, and only then replies (ADR 0120).
 */
import { Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { REPLIES, type Reply } from '../../../commands/replies.ts';
import { DROP_STEP } from '../../../features/search/public.ts';
import type { AnyCommand } from '../local.ts';
import type { Call, Dropping, RespState } from '../state.ts';

const COLON = 0x3a;

/** The start of the error after a later step has failed. No client retries it. */
export const KEYS_LEFT = 'ERR The index is dropped, but its keys are still being deleted.';

export function startDropping(call: Call, state: RespState, { flags }: AnyCommand): Reply {
  const words = [0, 1].map((word) => new Uint8Array(call.args.view(word)));
  return ask(call, state, { words, flags, id: 0 }, [DROP_STEP.BEGIN]);
}

export function continueDropping(call: Call, state: RespState, dropping: Dropping): Reply {
  return ask(call, state, dropping, [DROP_STEP.AWAIT, `${dropping.id}`]);
}

/** The store answers with the index's id while keys are left. Any other answer is the reply. */
function ask(call: Call, state: RespState, dropping: Dropping, step: readonly string[]): Reply {
  const args = Arguments.of([...dropping.words, ...step.map(latin1Bytes)]);
  call.list.add(args, dropping.flags, state.database, state.isResp3);
  call.blocks = true;
  return (out, rows) => {
    const hasKeysLeft = rows.source[rows.at] === COLON;
    state.dropping = hasKeysLeft ? { ...dropping, id: rows.nextInteger() } : null;
    if (!hasKeysLeft) REPLIES(out, rows);
  };
}
