import { expect, test, vi } from 'vitest';
import { INITIAL_NAMED } from '../../core/named-settings.ts';
import { DEFAULT_POLICY } from '../../core/placement/record.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import type { Settings } from '../../core/types.ts';
import { ignoredFlags } from '../../operator/changes/ignored-flags.ts';
import { serveFlagsOf } from '../testing/serve-flags.ts';
import { askedOf, nodeConfigOf } from './node-config.ts';

const ignored = (groupCount: number, ...words: string[]): string[] =>
  ignoredFlags(askedOf(serveFlagsOf(...words)), {
    settings: { ...DEFAULT_SETTINGS, groupCount } as Settings,
    policy: groupCount > 1 ? DEFAULT_POLICY : null,
    notifications: null,
  });

test('the flags of groups reach the node, which has one more group for the catalog', () => {
  const flags = serveFlagsOf(
    ...'--groups 12 --zone eu-1a --replicas 5 --heal-after 1h30m'.split(' '),
  );
  const config = nodeConfigOf(flags, '1');
  expect(config).toMatchObject({ zone: 'eu-1a', replicas: 5, healAfterMs: 5_400_000 });
  expect(config.settings.groupCount).toBe(13);
  expect(nodeConfigOf(serveFlagsOf('--groups', '1'), '1').settings).toEqual({
    ...DEFAULT_SETTINGS,
    named: INITIAL_NAMED,
  });
});

test('groups share the default quota, and each has one that is named', () => {
  const mibOf = (...words: string[]): number =>
    nodeConfigOf(serveFlagsOf('--groups', '12', ...words), '1').settings.quotaBytes / 2 ** 20;
  expect([mibOf(), mibOf('--quota', '1GiB')]).toEqual([85, 1024]);
});

test.each([
  ['--groups', '33'],
  ['--groups', '0'],
  ['--replicas', '8'],
  ['--heal-after', '500ms'],
  ['--heal-after', '10'],
  ['--zone', 'a b'],
])('%s %s is refused', (...words) => {
  expect(() => serveFlagsOf(...words)).toThrow(/Expected/);
});

test('a node says which of its flags the cluster has overruled', () => {
  expect(ignored(13, '--groups', '12', '--zone', 'a', '--replicas', '3')).toEqual([]);
  expect(ignored(1, '--groups', '12')).toEqual([
    expect.stringMatching(/groups is 1, not 12 .* restore/),
  ]);
  expect(ignored(13, '--replicas', '5', '--heal-after', '1m')).toEqual([
    'SETTING_IGNORED: replicas is 3, not 5 as asked',
    'SETTING_IGNORED: heal-after is 10m, not 1m as asked',
  ]);
  expect(ignored(1, '--zone', 'a')).toEqual([
    'SETTING_IGNORED: --zone has no effect, because there is one group',
  ]);
  expect(ignored(1, '--zone', '')).toEqual([]);
});

test('--await-restore closes a new cluster, and is reported only where the cluster formed open', () => {
  const asked = askedOf(serveFlagsOf('--await-restore'));
  const { settings } = nodeConfigOf(serveFlagsOf('--await-restore'), '1');
  expect(settings.awaitsRestore).toBe(true);
  expect(
    ignoredFlags(asked, { settings: settings as Settings, policy: null, notifications: null }),
  ).toEqual([]);
  expect(ignored(1, '--await-restore')).toEqual([expect.stringContaining('has no effect')]);
  vi.stubEnv('APEX_AWAIT_RESTORE', 'false');
  const { awaitRestore } = serveFlagsOf();
  vi.unstubAllEnvs();
  expect(awaitRestore).toBe(false);
});
