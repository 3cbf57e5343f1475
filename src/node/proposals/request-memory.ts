/**
 * Every replica runs every request, so the catalog's leader lowers `request-memory` to what the smallest
 * member has. It never raises the setting, because a member that is down may be the smallest.
 */
import { SINCE } from '../../core/capabilities.ts';
import { encodeCommand } from '../../core/command.ts';
import { hasCapability } from '../../core/engine/databases.ts';
import { encodeChanges, REQUEST_MEMORY } from '../../core/settings.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import { mayProposeOwn, proposeOwn } from './own-entries.ts';
import type { OwnEntryView } from './view.ts';

export function limitRequestMemory(node: OwnEntryView): void {
  const catalog = node.phase === 'serving' ? findGroup(node, CATALOG_GROUP) : null;
  if (catalog === null || !mayProposeOwn(catalog)) return;
  if (!hasCapability(catalog.store, SINCE.memoryLimits)) return;
  const members = [node.config, ...node.space.memory.reports.values()];
  const least = Math.min(...members.map(({ requestMemoryBytes }) => requestMemoryBytes));
  const bytes = Math.max(least, REQUEST_MEMORY.low);
  if (bytes >= catalog.store.settings!.named.requestMemoryBytes) return;
  const value = encodeChanges([{ name: 'requestMemoryBytes', value: bytes }]);
  proposeOwn(node, catalog, encodeCommand({ operation: OPERATION.SETTINGS, value }));
}
