/**
 * Each group has its own loaded scripts, and clients expect one cache.
 *
 * 1. SCRIPT LOAD and SCRIPT FLUSH run in all groups. SCRIPT EXISTS asks the catalog's.
 * 2. An EVAL whose script this node's catalog group lacks also loads it in the other groups, ahead
 *    of the connection's next request. If that fails, clients answer NOSCRIPT with another EVAL.
 */
import { sha1Hex } from '../../base/sha1.ts';
import type { GroupId } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import { loadedSource } from '../../core/features/scripts/public.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import { commandOf, type RoutedRequest } from '../group-state/batch.ts';
import type { Part, Spread } from './spread.ts';
import type { SpreadingView } from './view.ts';

/** The bytes of the sources that are remembered, and what each counts beyond them. */
const SEEN_BYTES_MAX = 4 * 1024 * 1024;
const SEEN_BYTES = 128;
const LOADED_PER_REQUEST_MAX = 16;

export class ScriptSpread {
  /** The sources that need no check until `#seenUntil`: they are loaded, or on their way. */
  readonly #seen = new Set<string>();
  #seenBytes = 0;
  #seenUntil = 0;

  toAll({ routes }: SpreadingView, request: RoutedRequest): Spread {
    const command = commandOf(request);
    this.#seenUntil = 0;
    const parts = routes.map(({ id }) => ({ group: id, command }));
    return { parts, errands: [], merge: (results) => results[0]! };
  }

  /** Rule 2, and the same for a SCRIPT LOAD among other commands. The request runs in `home`. */
  errandsFor(node: SpreadingView, request: RoutedRequest, home: GroupId): Part[] {
    const { scripts, isPinned } = node.summary.read(request, node.ring);
    const loads = [];
    for (let n = 0; n < scripts.count && loads.length < LOADED_PER_REQUEST_MAX; n++) {
      const source = request.source.subarray(scripts.at[n]!, scripts.at[n]! + scripts.bytes[n]!);
      if (isPinned[n]) loads.push({ words: ['SCRIPT', 'LOAD', source] });
      else if (this.#isNew(node, source)) loads.push({ words: ['SCRIPT', 'KEEP', source] });
    }
    if (loads.length === 0) return [];
    const value = encodeCommandList(loads);
    const command = encodeCommand({ operation: OPERATION.COMMANDS, value });
    return node.routes.filter(({ id }) => id !== home).map(({ id }) => ({ group: id, command }));
  }

  #isNew(node: SpreadingView, source: Uint8Array): boolean {
    if (node.now >= this.#seenUntil || this.#seenBytes > SEEN_BYTES_MAX) {
      this.#seen.clear();
      this.#seenBytes = 0;
      this.#seenUntil = node.now + node.config.electionTimeoutMs;
    }
    const text = latin1(source);
    if (this.#seen.has(text)) return false;
    this.#seen.add(text);
    this.#seenBytes += SEEN_BYTES + text.length;
    const store = findGroup(node, CATALOG_GROUP)?.store;
    return store === undefined || loadedSource(store, latin1Bytes(sha1Hex(source))) === null;
  }
}
