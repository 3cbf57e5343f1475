import { expect, test } from 'vitest';
import { closedIn, exposureOf, isMoreOpen } from './exposure.ts';

const DEFAULTS = {
  open: 'on nopass ~* &* +@all',
  reader: 'on nopass ~* +@read',
  public: 'on nopass ~public:* +@read',
  narrower: 'on nopass %R3~public:news +@read',
  adminWithoutKeys: 'on nopass +@all',
  onlyEtcd: 'off %etcd-auth=open',
  off: 'off nopass ~* &* +@all',
};
const exposure = (name: keyof typeof DEFAULTS) => exposureOf([`default 0 ${DEFAULTS[name]}`]);
const NAMES = Object.keys(DEFAULTS) as (keyof typeof DEFAULTS)[];

test.each([
  ['open', NAMES],
  ['reader', ['reader', 'public', 'narrower', 'off']],
  ['public', ['public', 'narrower', 'off']],
  ['narrower', ['narrower', 'off']],
  ['onlyEtcd', ['onlyEtcd', 'off']],
  ['off', ['off']],
] as const)('a source whose default is %s may be copied to %j', (source, allowed) => {
  expect(NAMES.filter((copy) => !isMoreOpen(exposure(copy), exposure(source)))).toEqual(allowed);
});

test.each([
  ['redis', ['onlyEtcd', 'off']],
  ['etcd', ['reader', 'public', 'narrower', 'off']],
] as const)('a secured %s may be copied to %j', (api, allowed) => {
  expect(NAMES.filter((copy) => !isMoreOpen(exposure(copy), closedIn(api)))).toEqual(allowed);
});
