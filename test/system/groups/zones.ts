/** A cluster of several groups in three zones. */
import assert from 'node:assert/strict';
import type { Fixture } from '../harness/fixture.ts';
import type { Site } from '../harness/site.ts';
import { sized } from '../harness/size.ts';

export const GROUPS = sized(4, 12);
/** The memory rule then leaves room for every group on a node. */
const QUOTA = '32MiB';
const ZONES_EVERY_MS = 200;

const zoneOf = (id: number): string => ['a', 'b', 'c'][(id - 1) % 3]!;

/** Further nodes get no flag about the cluster, only their zone. */
export function bootInZones(fixture: Fixture): Promise<Site> {
  const forming = ['--groups', `${GROUPS}`, '--quota', QUOTA];
  return fixture.site({ flags: (id) => ['--zone', zoneOf(id), ...(id <= 3 ? forming : [])] });
}

/**
 * Reads every replica's own configuration until the returned function is called. During a move the
 * old and the new voters are two sets, and no set may have two nodes of one zone.
 */
export function watchZones(site: Site): () => Promise<string> {
  let checked = 0;
  const stop = site.fixture.repeat(async (turn) => {
    const health = await site.cluster.health(site.ids[turn % site.ids.length]!);
    for (const { group, configuration } of health?.groups ?? []) {
      for (const half of group === 0 ? [] : [configuration.voters, configuration.outgoing]) {
        const ids = half.map(({ id }) => id);
        assert.equal(new Set(ids.map(zoneOf)).size, ids.length, `group ${group} is on ${ids}`);
      }
      checked++;
    }
  }, ZONES_EVERY_MS);
  return () => stop().then(() => `${checked} configurations, none with two in a zone`);
}
