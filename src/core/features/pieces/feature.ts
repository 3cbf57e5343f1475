/**
 * The commands with which a node stages the long words of a request, and removes them again (ADR 0132).
 *
 * 1. Each part of an upload is a long string in the catalog. So it is in snapshots and in the state hash, counts
 *    towards the quota, can go cold, and survives a flush.
 * 2. A piece only extends its part. So a repeated piece changes nothing, and one behind a gap is refused.
 * 3. Each piece gives all parts of its upload their idle time again. They expire as keys do.
 * 4. These commands pass the fence of a restore or a move only in an upload of the tool that runs it.
 * 5. The pieces of a removal may exceed a full quota by half of `request-memory`, and use the reserve of the
 *    memory and the disks. Their request cannot keep that room (`judgeRoom`).
 */
import { getU32BE } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import {
  blockBytesOf,
  growBlocks,
  lengthOfBlocks,
  stepBytesOf,
} from '../../commands/cells/blocks.ts';
import { failureText } from '../../commands/failures.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { PIECE_BYTES_MAX, partName, UPLOAD } from '../../commands/pieces.ts';
import { COMMAND, commands, FREES, GROWS, NO_KEY, type Run, SHALLOW } from '../../commands/row.ts';
import { LONG_STRING } from '../../commands/value-types.ts';
import { inGroup } from '../../commands/whole-group.ts';
import { draftOf, storeOf } from '../../engine/transactions/call.ts';
import { writeToBlocks } from '../../engine/transactions/draft-values.ts';
import { findPart } from '../../engine/transactions/staged-words.ts';
import { stringBytesMaxOf } from '../../settings.ts';
import type { Feature } from '../feature.ts';

const INVALID = 'ERR the upload or the piece is not valid';

/** Checks the group and the upload in word 3, and applies rule 4. */
const inUpload = (run: Run): Run =>
  inGroup((args, keys, out) => {
    if (args.bytes[3] !== UPLOAD.BYTES) return out.error(INVALID);
    const { isRestoring, refusesWrites } = storeOf(keys).fence;
    const isShutOut = (isRestoring || refusesWrites) && args.view(3)[UPLOAD.PASSES_FENCE] === 0;
    if (!isShutOut) return run(args, keys, out);
    out.error(failureText(isRestoring ? 'RESTORING' : 'READ_ONLY'));
  });

function storedParts(keys: KeySpace, upload: Uint8Array): StringKey[] {
  const length = upload[UPLOAD.LAST_PART]! + 1;
  keys.spend(WORK.KEY * length);
  const parts = Array.from({ length }, (_, part) => keys.catalog(partName(upload, part)));
  return parts.filter(({ exists }) => exists);
}

const add: Run = function* (args, keys, out) {
  const [upload, piece] = [args.view(3), args.view(6)];
  const [part, offset] = [args.integer(4) ?? -1, args.integer(5) ?? -1];
  const { settings } = keys.group;
  const end = offset + piece.length;
  const isValid = part >= 0 && part <= upload[UPLOAD.LAST_PART]! && offset >= 0;
  const bytesMax = part === 0 ? settings.named.requestMemoryBytes : stringBytesMaxOf(settings);
  if (!isValid || piece.length > PIECE_BYTES_MAX || end > bytesMax) return out.error(INVALID);
  const draft = draftOf(keys);
  const string = draft.collections.ofType(findPart(draft, upload, part), LONG_STRING)!;
  const length = string.exists ? lengthOfBlocks(string) : 0;
  if (offset > length) return out.error('ERR an earlier piece is missing');
  if (end > length) growBlocks(string, end, blockBytesOf(settings));
  for (let at = length; at < end; at += stepBytesOf(string)) {
    writeToBlocks(draft, string, at, piece.subarray(at - offset).subarray(0, stepBytesOf(string)));
    if (keys.isDue) yield;
  }
  for (const key of storedParts(keys, upload)) keys.expireIn(key, getU32BE(upload, UPLOAD.IDLE_MS));
  out.raw('+OK\r\n');
};

const exceed: Run = (args, keys, out) => {
  if (keys.spareBytes + keys.memoryBytesMax / 2 > 0)
    draftOf(keys).recordBytesMax = 8 * PIECE_BYTES_MAX;
  return add(args, keys, out);
};

const drop: Run = (args, keys, out) => {
  for (const key of storedParts(keys, args.view(3))) keys.remove(key);
  out.raw('+OK\r\n');
};

const FLAGS = COMMAND.ADMIN | COMMAND.CATALOG | SHALLOW;

export const PIECES_FEATURE: Feature = {
  // biome-ignore format: a table
  commands: commands('server', SINCE.largeValues, [
    ['PIECES|ADD group upload part offset bytes', 7, FLAGS | GROWS, NO_KEY, inUpload(add),
      'Stages a piece of the long words of a request that is still arriving'],
    ['PIECES|EXCEED group upload part offset bytes', 7, FLAGS | FREES, NO_KEY, inUpload(exceed),
      'Stages a piece of the long words of a removal, also in a full store'],
    ['PIECES|DROP group upload', 4, FLAGS | FREES, NO_KEY, inUpload(drop),
      'Removes the pieces that their request has not used'],
  ], { split: 'by-group' }),
};
