/** How nodes name a streamed read, and ask each other for its bytes (docs/internals/protocol/peers.md). */
import { fromHex, getU32, putU32, toHex } from '../../base/bytes.ts';
import type { NodeId, StoreId } from '../../base/units.ts';
import { encodeFields, type Field } from '../../core/body-fields.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import type { StreamingView } from './view.ts';

/** What a question asks for. */
export const WISH = { PIECE: 0, KEEP: 1, CLOSE: 2 } as const;
/** The state of the read after a piece, by its number in an answer. */
export const STATES = ['open', 'done', 'outdated', 'lost'] as const;

/** A read's node, the nonce of that node's boot, and the read's number there. */
export interface Handle {
  readonly member: Member;
  readonly nonce: number;
  readonly number: number;
}

const STORE_AT = 12;

export function encodeHandle({ member, nonce, number }: Handle): Uint8Array {
  const store = fromHex(member.store);
  const bytes = new Uint8Array(STORE_AT + store.length);
  for (const [at, word] of [member.id, nonce, number].entries()) putU32(bytes, 4 * at, word);
  bytes.set(store, STORE_AT);
  return bytes;
}

export function readHandle(bytes: Uint8Array): Handle {
  const store = toHex(bytes.subarray(STORE_AT)) as StoreId;
  const member = { id: getU32(bytes, 0) as NodeId, store };
  return { member, nonce: getU32(bytes, 4), number: getU32(bytes, 8) };
}

export function sendFields(
  node: StreamingView,
  to: Member,
  type: number,
  fields: readonly Field[],
) {
  node.peers?.send(to, { channel: CHANNEL.FORWARD, type, group: 0 }, [encodeFields(fields)]);
}
