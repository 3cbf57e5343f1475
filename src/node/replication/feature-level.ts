/**
 * Stops the node at a feature level that this version does not know, before it applies the log by
 * the wrong rules.
 *
 * 1. A level arrives in a formation entry, a settings change (which has its own entry) or a
 *    snapshot. The node does not apply or load it. The disk stays unchanged, so a later version can
 *    continue.
 * 2. A node never proposes a level that it does not know.
 */
import type { Failure } from '../../base/errors.ts';
import { newCommandView, readCommand } from '../../core/command.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryKind } from '../../core/entry.ts';
import { decodeChanges, decodeFormation, FEATURE_LEVEL_MAX } from '../../core/settings.ts';
import { OPERATION } from '../../core/types.ts';

const OPERATION_AT = ENTRY_HEADER_BYTES + 4;

export const TOO_NEW: Failure = {
  code: 'DATA_DIR_TOO_NEW',
  detail: `the cluster runs above feature level ${FEATURE_LEVEL_MAX}, the highest that this version supports`,
};

export function isTooNew(entry: Uint8Array): boolean {
  if (entryKind(entry) === ENTRY_KIND.FORMATION) {
    const formation = decodeFormation(entry, ENTRY_HEADER_BYTES, entry.length);
    return formation !== null && formation.settings.featureLevel > FEATURE_LEVEL_MAX;
  }
  if (entryKind(entry) !== ENTRY_KIND.COMMANDS || entry[OPERATION_AT] !== OPERATION.SETTINGS) {
    return false;
  }
  const view = newCommandView();
  if (!readCommand(entry, ENTRY_HEADER_BYTES, entry.length, view)) return false;
  const changes = decodeChanges(entry, view.valueAt, view.valueAt + view.valueBytes) ?? [];
  return changes.some(({ name, value }) => name === 'featureLevel' && value > FEATURE_LEVEL_MAX);
}
