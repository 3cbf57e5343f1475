import { expect, test } from 'vitest';
import { accountOf } from '../../../core/access/rules.ts';
import { latin1, latin1Bytes } from '../../../core/commands/arguments.ts';
import { isInRange } from '../../../core/etcd/requests.ts';
import { patternOf, permissionOf } from './permissions.ts';

const LETTERS = [...'\0*+\\ab\xff'];
const longer = (texts: string[]) => [
  ...LETTERS,
  ...texts.flatMap((text) => LETTERS.map((it) => text + it)),
];
const BOUNDS = longer(LETTERS).map(latin1Bytes);
const KEYS = longer(longer(LETTERS));

test('a range becomes a grant of exactly its keys, or is refused', () => {
  let prefixes = 0;
  for (const key of BOUNDS) {
    for (const rangeEnd of [new Uint8Array(0), ...BOUNDS]) {
      const pattern = patternOf({ key, rangeEnd });
      const grant = pattern === null ? undefined : accountOf([`%R:etcd~${pattern}`])?.etcdKeys[0];
      if (grant === undefined) continue;
      const { name, isPrefix } = grant;
      const granted = KEYS.filter((it) => (isPrefix ? it.startsWith(name) : it === name));
      const asked = KEYS.filter((it) => isInRange(latin1Bytes(it), { key, end: rangeEnd }));
      expect(granted, latin1(key)).toEqual(asked);
      expect(permissionOf(grant)).toEqual({ permType: 0, key, rangeEnd });
      prefixes += Number(isPrefix);
    }
  }
  expect(prefixes).toBeGreaterThan(15);
});
