import { expect, test } from 'vitest';
import { wouldOpen } from './users.ts';

const DEFAULTS = {
  both: 'default 0 on nopass %etcd-auth=off ~* &* +@all',
  redis: 'default 0 on nopass %etcd-auth=on ~* &* +@all',
  etcd: 'default 0 off nopass %etcd-auth=open ~* &* +@all',
  none: 'default 0 off nopass %etcd-auth=off ~* &* +@all',
};

test.each([
  ['both', []],
  ['redis', ['both', 'etcd']],
  ['etcd', ['both', 'redis']],
  ['none', ['both', 'redis', 'etcd']],
] as const)('a cluster whose open APIs are %s refuses a default that opens %j', (own, refused) => {
  const found = Object.entries(DEFAULTS).filter(([, line]) => wouldOpen([DEFAULTS[own]], line));
  expect(found.map(([name]) => name)).toEqual(refused);
});
