import { expect, test } from 'vitest';
import { nodeId } from '../../base/units.ts';
import { FirstContact } from './first-contact.ts';

const LATER = 60_000;

function start() {
  const endpoint = { id: nodeId(2), host: 'kv2', port: 7001, gossipPort: 8001 };
  const peer = { endpoint, reachesPeer: false, isUp: false, hasFailed: false, calls: false };
  const contact = new FirstContact([peer], () => peer.calls, 0);
  return (change: Partial<typeof peer>, now: number): boolean => {
    Object.assign(peer, change);
    return contact.awaited(now).length > 0;
  };
}

test.each([
  ['accepts our connection', { reachesPeer: true, isUp: true }],
  ['calls us', { calls: true, hasFailed: true }],
])('a peer that only %s is awaited until both directions work, and never again', (_, oneWay) => {
  const isAwaited = start();
  expect(isAwaited(oneWay, LATER)).toBe(true);
  expect(isAwaited({ reachesPeer: true, isUp: true, calls: true }, LATER)).toBe(false);
  expect(isAwaited({ calls: false }, LATER)).toBe(false);
});

test('a silent peer is awaited until a dial has failed and it had the time to call', () => {
  expect(start()({}, LATER)).toBe(true);
  const isAwaited = start();
  expect(isAwaited({ hasFailed: true }, 100)).toBe(true);
  expect(isAwaited({}, LATER)).toBe(false);
  expect(isAwaited({ calls: true }, LATER)).toBe(false);
});

test('a silent peer at whose address another node answers is not awaited', () => {
  expect(start()({ isUp: true }, LATER)).toBe(false);
});
