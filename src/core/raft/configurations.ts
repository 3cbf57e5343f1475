/**
 * Tracks the active configuration: the newest in the log, committed or not (thesis §4.1).
 *
 * Truncating its entry restores the previous one. Compaction keeps the newest at or below the base.
 */
import { assert } from '../../base/assert.ts';
import type { LogIndex } from '../../base/units.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryIndex, entryKind } from '../entry.ts';
import { decodeConfiguration, isVoter } from '../members.ts';
import { decodeFormation } from '../settings.ts';
import type { Configuration } from '../types.ts';
import type { RaftState } from './state.ts';

/** The configuration in an entry, or null if it has none. */
export function configurationOf(entry: Uint8Array): Configuration | null {
  const kind = entryKind(entry);
  if (kind === ENTRY_KIND.COMMANDS) return null;
  const configuration =
    kind === ENTRY_KIND.FORMATION
      ? (decodeFormation(entry, ENTRY_HEADER_BYTES, entry.length)?.configuration ?? null)
      : decodeConfiguration(entry, ENTRY_HEADER_BYTES, entry.length);
  assert(configuration !== null, 'internal', 'undecodable configuration in a checked entry');
  return configuration;
}

/** Activates the configuration of the entry just appended. */
export function adoptConfiguration(state: RaftState, entry: Uint8Array): void {
  const configuration = configurationOf(entry);
  if (configuration === null) return;
  state.configurations.push({ index: entryIndex(entry), configuration });
}

/** Drops the configurations that a truncation at `from` removes. */
export function dropConfigurationsFrom(state: RaftState, from: LogIndex): void {
  const configurations = state.configurations;
  while (configurations.length > 1 && configurations[configurations.length - 1]!.index >= from) {
    configurations.pop();
  }
}

/** Forgets the configurations that a newer one at or below `index` supersedes. */
export function compactConfigurations(state: RaftState, index: LogIndex): void {
  const configurations = state.configurations;
  while (configurations.length > 1 && configurations[1]!.index <= index) configurations.shift();
}

/** Starts over with a snapshot's configuration. */
export function resetConfigurations(
  state: RaftState,
  index: LogIndex,
  configuration: Configuration,
): void {
  state.configurations = [{ index, configuration }];
}

/** Replaces the configurations at or below `index`. Keeps later ones. */
export function rebaseConfigurations(
  state: RaftState,
  index: LogIndex,
  configuration: Configuration,
): void {
  const later = state.configurations.filter((candidate) => candidate.index > index);
  state.configurations = [{ index, configuration }, ...later];
}

/** The newest configuration at or below `index`: what a snapshot at `index` carries. */
export function configurationAt(state: RaftState, index: LogIndex): Configuration {
  let found = state.configurations[0]!;
  for (const candidate of state.configurations) if (candidate.index <= index) found = candidate;
  return found.configuration;
}

/**
 * Whether our vote may be needed: we are a voter in the active configuration, or in one whose
 * replacement is not known to be committed. A node removed by such an entry still campaigns
 * (§4.2.2). The others may lack the entry and need its vote, which it denies because its log is
 * longer. It counts its own vote only where it is a voter, and steps down when the entry commits.
 */
export function isVoteNeeded(state: RaftState): boolean {
  const { configurations, config, commitIndex } = state;
  for (let at = configurations.length - 1; at >= 0; at--) {
    const { index, configuration } = configurations[at]!;
    if (isVoter(configuration, config.self)) return true;
    if (index <= commitIndex) return false;
  }
  return false;
}

/**
 * Whether every initial member is known to have entry 1. The leader records this with a second
 * configuration entry. No client command is accepted until that commits, so a majority of lost
 * disks can never look like a cluster that was never formed.
 */
export function isFormed(state: RaftState, through: number = state.commitIndex): boolean {
  if (state.log.baseIndex > 1) return true;
  for (const { index } of state.configurations) {
    if (index > 1 && index <= through) return true;
  }
  return false;
}
