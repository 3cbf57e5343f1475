import { expect, test } from 'vitest';
import { FEATURE_LEVEL_MAX as NEW } from '../../../capabilities.ts';
import { releaseFields } from './info.ts';

test.each([
  [[NEW, NEW, NEW], 0],
  [[NEW, NEW, NEW - 1], 1],
  [[NEW, NEW - 1, null], 1],
  [[NEW, NEW, null], -1],
  [[], -1],
])('members with the levels %j give apex_releases_differ %i', (levels, differ) => {
  const fields = releaseFields(levels.map((level, at) => [at + 1, level]));
  expect(fields).toMatchObject({ apex_releases_differ: differ });
});

test('INFO lists a member that this node has not heard from', () => {
  expect(releaseFields([[3, null]])).toMatchObject({ apex_member_levels: 'node3=unknown' });
});
