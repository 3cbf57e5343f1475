/** Connects an entry that has scripts with its record. An entry without scripts never comes here. */
import { entryHeaderCrc, entryIndex, entryTerm } from '../../core/entry.ts';
import type { Group } from '../group.ts';
import { requestHashCheck } from '../repair/hash-checks.ts';
import { takeEffects } from './follower.ts';
import { mayRecord, sendRecord } from './leader.ts';
import type { EffectsView } from './view.ts';

/** Runs before the first script of the running entry. */
export function beginEffects(node: EffectsView): void {
  const { effects, config, running } = node;
  const group = running.group!;
  const entry = running.entry!;
  const given = takeEffects(group, entry);
  if (given !== null) effects.entry.replay(given, entryHeaderCrc(entry), config.scriptSampleEvery);
  else if (mayRecord(node, group, entry)) {
    effects.chain.low = group.store.chainLow;
    effects.chain.high = group.store.chainHigh;
    effects.entry.record();
  }
}

/** Call it when an entry for which `beginEffects` has run is applied. */
export function endEffects(node: EffectsView, group: Group, entry: Uint8Array): void {
  const { effects } = node;
  if (effects.entry.hasMismatch) distrustLeader(node, group, entry);
  else if (effects.entry.hasRecorded) sendRecord(node, group, entry);
  effects.entry.endEntry();
}

/** This replica keeps its own result. The check of the state hashes finds out which of the two is wrong. */
function distrustLeader(node: EffectsView, group: Group, entry: Uint8Array): void {
  group.effects.distrustedTerm = entryTerm(entry);
  node.effects.mismatches++;
  node.effects.lastMismatch = `entry ${entryIndex(entry)} of group ${group.id}`;
  requestHashCheck(node, group);
}
