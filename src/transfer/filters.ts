/** Bloom filters on their way between servers. Only those of a cluster can travel. */
import { readChunk } from '../core/features/bloom/chunks.ts';
import { isSameShape } from '../core/features/bloom/layers.ts';
import { type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import { BLOOM_TYPE } from '../core/rdb/parts.ts';
import type { Part } from './parts.ts';

export const FOREIGN_FILTER = 'a Bloom filter with another hash function; add its items again';

/** The type of a Bloom filter in Redis, and in Valkey. */
export const isFilterType = (type: string): boolean => type === BLOOM_TYPE || type === 'bloomfltr';

/** `reply` is that of BF.SCANDUMP with the iterator 0. */
export const isOwnFilter = ({ items }: RespReply): boolean =>
  readChunk(items[1]?.value ?? new Uint8Array(0)) !== null;

/** Yields the filter's chunks. Returns false if another filter has replaced it meanwhile. */
export async function* filterParts(
  key: Uint8Array,
  ask: (words: readonly Word[]) => Promise<RespReply>,
): AsyncGenerator<Part, boolean> {
  let last: ReturnType<typeof readChunk> = null;
  for (let iterator = '0'; ; ) {
    const [next, bytes] = (await ask(['BF.SCANDUMP', key, iterator])).items;
    iterator = textOf(next!)!;
    if (iterator === '0') return true;
    const chunk = readChunk(bytes!.value!);
    if (chunk === null) return false;
    if (last !== null && (!isSameShape(last.layers, chunk.layers) || chunk.items < last.items))
      return false;
    last = chunk;
    yield { type: BLOOM_TYPE, chunk: chunk.bytes };
  }
}
