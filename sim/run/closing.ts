/**
 * The last entries of a run. No client records its requests any more, so these may remove any key: the
 * cluster evicts without a scope, and flushes database 0. The reference store checks both.
 */
import type { Scenario } from '../scenarios/scenario.ts';
import type { MixedFeatures } from '../workloads/entries/mixed-features.ts';
import type { CacheClients } from '../workloads/redis/cache-clients.ts';

/** Enough for the settings to reach every group, and for its leader to evict. */
const EVICTING_MS = 400;
const STEP_US = 50_000;

export function closeRun(scenario: Scenario, mixed: MixedFeatures, cache: CacheClients): void {
  const { cluster } = scenario;
  mixed.playRound({ mayFlush: false });
  for (let waitedMs = 0; !cache.shrinkToSize(); waitedMs += EVICTING_MS) {
    scenario.check(waitedMs < cluster.config.livenessMsMax, 'a cache stays above its cache-size');
    scenario.pass(EVICTING_MS);
  }
  const before = cache.evictedKeys;
  cache.evictWithoutScope();
  scenario.pass(EVICTING_MS);
  mixed.playRound({ mayFlush: true });
  scenario.pass(STEP_US / 1_000);
  scenario.convergeReachable(STEP_US, 'a cache does not converge');
  cluster.probes.sometimes('evicted-without-scope', cache.evictedKeys > before);
}
