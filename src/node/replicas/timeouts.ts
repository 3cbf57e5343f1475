/**
 * Puts the setting `election-timeout` into effect, with the limits that follow it (ADR 0083).
 *
 * 1. Nodes apply a change at different times. That is safe, because no read lease rests on it.
 * 2. A node that starts cannot apply its log before an election, which may need the longer timeout.
 *    Until then its flag counts too.
 * 3. The setting scales the configured timeout, which tests shorten.
 * 4. Signs of life keep the pace of `givenConfig`, because their receivers may not know the setting.
 */
import { USUAL_NAMED } from '../../core/named-settings.ts';
import type { NodeConfig } from '../config.ts';
import type { Group } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { ReplicasView } from './view.ts';

/** The limits that must outlast an election fit election timeouts up to this one. */
const FITTING_MS_MAX = 1000;
/** After this long a lag, a node treats its copy of the users as stale. */
export const USERS_LAG_MS = 5000;

/** A limit that must outlast an election, for this election timeout. */
export const stretched = (
  limitMs: number,
  { electionTimeoutMs }: Pick<NodeConfig, 'electionTimeoutMs'>,
): number => Math.ceil(limitMs * Math.max(1, electionTimeoutMs / FITTING_MS_MAX));

export function applyTimeouts(node: ReplicasView, zero: Group | null): void {
  const { config, givenConfig: given } = node;
  let settingMs = given.settings.named.electionTimeoutMs;
  if (zero !== null && zero.store.settings !== null) {
    const { raft } = zero;
    const storedMs = zero.store.settings.named.electionTimeoutMs;
    const isStarting = raft.commitIndex === raft.config.snapshotIndex && raft.leaderMember === null;
    settingMs = isStarting ? Math.max(settingMs, storedMs) : storedMs;
  }
  const timeoutMs = Math.ceil(
    (given.electionTimeoutMs * settingMs) / USUAL_NAMED.electionTimeoutMs,
  );
  if (timeoutMs === config.electionTimeoutMs) return;
  const setting = { electionTimeoutMs: settingMs };
  Object.assign(config, {
    electionTimeoutMs: timeoutMs,
    requestTimeoutMs: stretched(given.requestTimeoutMs, setting),
    forwardIdleMs: stretched(given.forwardIdleMs, setting),
  });
  node.usersLagMsMax = stretched(USERS_LAG_MS, setting);
  for (const group of node.groups) stepRaft(node, group, { kind: 'election-timeout', timeoutMs });
}
