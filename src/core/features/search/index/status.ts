/** The figures of FT.INFO. Each is a difference of two ranks of the tree, so none visits the documents. */

import { countedBytes, standbyRoomBytes, takesWholeCopy } from '../../../engine/quota/margins.ts';
import type { StoreState } from '../../../engine/state.ts';
import { FORMAT } from '../definitions/definition.ts';
import { documentIn, HEAD_BYTES, KIND, textIn } from './cells.ts';
import type { Overlay } from './overlay.ts';

export type IndexStatus = ReturnType<typeof statusOf>;

/** Only `documents` includes the request's own writes. Sizes are those that the quota counts. */
export function statusOf(state: StoreState, overlay: Overlay) {
  const { tree, head, definition, builtShare } = overlay;
  const totals = tree.totalsOf(definition);
  const [first, end] =
    definition.format === FORMAT.PLAIN ? [KIND.TAG, KIND.END] : [KIND.NUMBER, KIND.MISSING];
  const cells = tree.ranksOf(head + first, head + end);
  const documents = tree.ranksOf(head + KIND.DOCUMENT, head + KIND.TAG);
  const hasDocuments = documents.from < documents.to && tree.seek(documents.to - 1);
  const documentLimit = hasDocuments ? documentIn(tree.key) + 1 : 0;
  const failures = tree.ranksOf(head + KIND.FAILURE, head + KIND.DOCUMENT);
  const failure =
    failures.from < failures.to
      ? {
          key: textIn(tree.key).slice(HEAD_BYTES + KIND.FAILURE.length),
          reason: textIn(tree.value),
        }
      : null;
  return {
    documents: overlay.documentCount,
    /** How far the build has come, from 0 to 1. */
    builtShare,
    /** The build waits, because the quota is full. */
    isStalled: builtShare < 1 && isQuotaFull(state),
    /** One more than the highest stored document. */
    documentLimit,
    /** The entries of all words, stems, tags and numbers, and their bytes. */
    entries: totals.entries + cells.to - cells.from,
    entryBytes: tree.bytesOf(head + KIND.TAG, head + KIND.END) + totals.correctionBytes,
    documentBytes: tree.bytesOf(head + KIND.DOCUMENT, head + KIND.TAG),
    keyBytes: tree.bytesOf(head + KIND.TOTALS, head + KIND.DOCUMENT),
    vectorBytes: totals.vectorBytes,
    /** The keys that cannot be indexed, or only in part, and the first of them. */
    failures: failures.to - failures.from,
    failure,
  };
}

/** Whether the build must wait for room. A copy may need the margins that its source has used. */
export const isQuotaFull = (state: StoreState): boolean =>
  takesWholeCopy(state)
    ? standbyRoomBytes(state) <= 0
    : countedBytes(state, state.limitBytes) >= state.limitBytes;
