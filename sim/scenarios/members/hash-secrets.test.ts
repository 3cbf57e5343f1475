/** A cluster keeps the hash with which it has formed, whatever happens to its nodes and its level. */
import { expect, test } from 'vitest';
import { FEATURE_LEVEL_MAX, SINCE } from '../../../src/core/capabilities.ts';
import { levelOf } from '../../../src/node/replication/feature-level.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';
import { bytes } from '../etcd-client.ts';

const RAISE = encodeSetting({ name: 'featureLevel', value: FEATURE_LEVEL_MAX });
/** Under the published secrets, the hash ignores the eight bytes after the first eight. */
const NAMES = ['11111111', '22222222'].map((token) =>
  Uint8Array.of(
    0xc9,
    0xac,
    0x2e,
    0x96,
    0x93,
    0x4b,
    0xb8,
    0x8b,
    ...bytes(`${token}the same ending.`),
  ),
);

test.each([
  { featureLevel: SINCE.ownHashSecrets, groupCount: 1, hashes: 2 },
  { featureLevel: SINCE.ownHashSecrets, groupCount: 3, hashes: 2 },
  { featureLevel: SINCE.ownHashSecrets - 1, groupCount: 3, hashes: 1 },
])(
  'two chosen names have $hashes hashes if $groupCount groups have formed at level $featureLevel',
  ({ hashes, ...settings }) => {
    const scenario = startScenario(3, { settings }, { clients: 0 });
    const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
    for (const key of keys) scenario.request((client) => client.put(key, key));
    scenario.proposeAtLeader([RAISE]);
    scenario.until(() => scenario.replicas().every((it) => levelOf(it) === FEATURE_LEVEL_MAX));
    scenario.converge();
    for (const id of [1, 2, 3]) {
      for (const group of scenario.groups) scenario.takeFirstSnapshot(id, group);
    }
    scenario.powerCycle([1, 2, 3]);
    scenario.converge();
    scenario.replaceDisk(scenario.follower());
    scenario.converge();
    expect(scenario.replicas()).toHaveLength(3 * scenario.groups.length);
    for (const { store } of scenario.replicas()) {
      const { hash } = store.tables[0]!;
      const highs = NAMES.map((name) => {
        hash.hash(name, 0, name.length);
        return hash.high;
      });
      expect(new Set(highs).size).toBe(hashes);
    }
    for (const key of keys) expect(scenario.read(key)).toBe(key);
    scenario.finish();
  },
);
