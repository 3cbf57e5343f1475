import { expect, test } from 'vitest';
import { parseInteger } from '../../base/quantities.ts';
import { addressText } from '../../client/address.ts';
import { asciiHost, parsePeers } from './peer-list.ts';

test('parses host names, IPv4, IPv6, spaces and separate peer ports', () => {
  expect(parsePeers('127.0.0.1:7002:2, node-3.example:7003:3,[::1]:7004/7104:4,')).toEqual([
    { id: 2, host: '127.0.0.1', port: 7002, peerPort: 7002 },
    { id: 3, host: 'node-3.example', port: 7003, peerPort: 7003 },
    { id: 4, host: '::1', port: 7004, peerPort: 7104 },
  ]);
  expect(parsePeers('')).toEqual([]);
});

test.each([
  ['localhost', 'is not HOST:PORT:ID'],
  ['localhost:7001', 'is not HOST:PORT:ID'],
  ['::1:7001:1', 'is not HOST:PORT:ID'],
  ['localhost:0:1', 'is not HOST:PORT:ID'],
  ['localhost:63536:1', 'is not HOST:PORT:ID'],
  ['localhost:7001:0', 'is not HOST:PORT:ID'],
  ['localhost:7001:65536', 'is not HOST:PORT:ID'],
  ['a:7001:1,b:7001:1', 'two peers have the id 1'],
  ['a:7001:1,a:7001:2', 'two peers have the address a:7001'],
])('%s is refused', (text, reason) => {
  expect(parsePeers(text)).toContain(reason);
});

test('international names become ASCII; names that gossip cannot carry are refused', () => {
  expect(parsePeers('bücher.example:7001:1')).toMatchObject([{ host: 'xn--bcher-kva.example' }]);
  expect(parsePeers('bücher.example:7001:1,xn--bcher-kva.example:7001:2')).toContain('address');
  for (const host of ['a\u0007', 'ü'.repeat(300), 'a'.repeat(257)]) {
    expect(parsePeers(`${host}:7001:1`)).toContain('is not HOST:PORT:ID');
  }
  const longest = parsePeers(`${'a'.repeat(256)}:63535:1`);
  if (typeof longest === 'string') throw new RangeError(longest);
  expect(addressText(longest[0]!).length).toBeLessThanOrEqual(264);
  expect(['', 'a_b', 'fe80::1%eth0', 'a b', 'ü b'].map(asciiHost)).toEqual([
    '',
    'a_b',
    'fe80::1%eth0',
    null,
    null,
  ]);
});

test('addresses are written as they are read', () => {
  expect(addressText({ host: '::1', port: 7001 })).toBe('[::1]:7001');
  expect(addressText({ host: '127.0.0.1', port: 7001 })).toBe('127.0.0.1:7001');
});

test('integers within bounds, and nothing else', () => {
  expect(['1', '10', '007'].map((text) => parseInteger(text, 1, 10))).toEqual([1, 10, 7]);
  expect(
    ['0', '11', '1.0', '-1', '0x1', '', ' 1', '9'.repeat(16)].map((text) =>
      parseInteger(text, 1, 10),
    ),
  ).toEqual(Array(8).fill(null));
});
