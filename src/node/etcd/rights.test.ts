import { expect, test } from 'vitest';
import { ACCESS } from '../../core/access/rights.ts';
import { Users } from '../../core/access/users.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { isInRange } from '../../core/etcd/requests.ts';
import { allowsRange } from './rights.ts';

function wordsUpTo(length: number): string[] {
  const shorter = length === 0 ? [] : wordsUpTo(length - 1);
  return ['', ...shorter.flatMap((word) => [...'\0abc\xfe\xff'].map((letter) => letter + word))];
}

const mayRead = (rule: string) => {
  const users = new Users();
  users.load(`app 1 on ${rule}`);
  return (key: string, end: string): boolean =>
    allowsRange(users.find('app')!, ACCESS.READ, { key: latin1Bytes(key), end: latin1Bytes(end) });
};

test.each(['', 'a', 'ab', 'a\xff', '\xfe', '\xff'])(
  'the prefix %j allows exactly the ranges within it',
  (prefix) => {
    const allows = mayRead(`%R:etcd~${prefix}*`);
    const keys = wordsUpTo(3).map((name) => ({ name, bytes: latin1Bytes(name) }));
    for (const key of wordsUpTo(2).slice(1)) {
      for (const end of wordsUpTo(2)) {
        const range = { key: latin1Bytes(key), end: latin1Bytes(end) };
        const inside = keys.filter(({ bytes }) => isInRange(bytes, range));
        const isWithin = inside.every(({ name }) => name.startsWith(prefix));
        if (inside.length > 0) expect(allows(key, end), JSON.stringify([key, end])).toBe(isWithin);
      }
    }
  },
);

test('a name allows only itself, and writing does not allow reading', () => {
  const allows = mayRead('%R:etcd~a %W:etcd~b*');
  expect([allows('a', ''), allows('a', 'b'), allows('ab', ''), allows('b', '')]).toEqual([
    true,
    false,
    false,
    false,
  ]);
});
