/** Puts a group's settings into force. */

import { SINCE } from '../capabilities.ts';
import { CELL_PART_BYTES_MAX } from '../commands/collection.ts';
import { replyBytesMaxOf, valueBytesMaxOf } from '../settings.ts';
import { type Settings, VALUE_BYTES_MAX } from '../types.ts';
import { workBytesMaxOf } from './quota/request-memory.ts';
import { bucketsMaxOf } from './removals.ts';
import type { StoreState } from './state.ts';

export function setSettings(state: StoreState, settings: Settings): void {
  const before = state.settings;
  state.settings = settings;
  for (const table of state.tables) table.setLevel(settings.featureLevel);
  const remembers = settings.featureLevel >= SINCE.watchedAbsence;
  state.removals.bucketsMax = remembers ? bucketsMaxOf(settings.groupCount) : 0;
  state.limitBytes = settings.quotaBytes;
  state.targetBytes = settings.quotaBytes;
  state.workBytesMax = workBytesMaxOf(settings, 0);
  state.valueBytesMax = valueBytesMaxOf(settings);
  const hasPieces = settings.featureLevel >= SINCE.largeValues;
  state.pages.blobBytesMax = hasPieces ? settings.named.pieceThreshold : CELL_PART_BYTES_MAX;
  state.plainBytesMax = hasPieces
    ? Math.min(settings.named.pieceThreshold, settings.named.protoMaxBulkLen)
    : VALUE_BYTES_MAX;
  state.replyBytesMax = replyBytesMaxOf(settings);
  state.hooks.settingsSet?.(state, before);
}
