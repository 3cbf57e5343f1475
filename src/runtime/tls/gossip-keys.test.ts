import { createHmac } from 'node:crypto';
import { expect, test } from 'vitest';
import { DaemonLog } from '../log/log.ts';
import { GossipKeys } from './gossip-keys.ts';
import { RefusalLog } from './refusal-log.ts';

const secret = (byte: number): Uint8Array => new Uint8Array(32).fill(byte);
const datagramOf = (from: number): Uint8Array => new Uint8Array(48).with(0, 2).with(32, from);

function keysOf(self: number, peer: number, isRequired = true, isTrusted = () => true) {
  const keys = new GossipKeys(self, isRequired, new RefusalLog(DaemonLog.silent()));
  keys.add(peer, secret(1), isTrusted);
  return keys;
}

const send = (from: GossipKeys, sender = 1, to = 2): Uint8Array =>
  Uint8Array.from(from.seal(to, datagramOf(sender))!);

test('a signed datagram has the documented layout', () => {
  const head = Buffer.from('a9000100020000000100000000000000', 'hex');
  const signed = Buffer.concat([head, datagramOf(1)]);
  const mac = createHmac('sha256', secret(1)).update(signed).digest();
  expect(send(keysOf(1, 2))).toEqual(Uint8Array.from(Buffer.concat([signed, mac])));
});

test('datagrams may overtake each other within the window, and each counts once', () => {
  const [one, two] = [keysOf(1, 2), keysOf(2, 1)];
  const sent = Array.from({ length: 100 }, () => send(one));
  const isAccepted = (at: number): boolean => two.open(sent[at]!) !== null;
  expect([99, 36, 50].map(isAccepted)).toEqual([true, true, true]);
  expect([99, 36, 50, 35, 0].map(isAccepted)).not.toContain(true);
});

test('any changed or missing byte is refused', () => {
  const two = keysOf(2, 1);
  const signed = send(keysOf(1, 2));
  for (const [at, byte] of signed.entries()) {
    expect(two.open(signed.with(at, byte ^ 1))).toBeNull();
    expect(two.open(signed.slice(0, at))).toBeNull();
  }
  expect(two.open(signed)).toEqual(datagramOf(1));
});

test('a datagram is not accepted back by its sender, nor under another id', () => {
  const one = keysOf(1, 2);
  expect(one.open(send(one))).toBeNull();
  expect(keysOf(2, 1).open(send(one, 3))).toBeNull();
});

test('a node returns to the key that its peer uses, if the newest never got there', () => {
  const [one, two] = [keysOf(1, 2), keysOf(2, 1)];
  one.add(2, secret(9), () => true);
  expect(two.open(send(one))).toBeNull();
  expect(one.open(send(two, 2, 1))).not.toBeNull();
  expect(two.open(send(one))).not.toBeNull();
});

test('a key goes with its authority', () => {
  const two = keysOf(2, 1, true, () => false);
  two.dropUntrusted();
  expect(two.open(send(keysOf(1, 2)))).toBeNull();
  expect(two.seal(1, datagramOf(2))).toBeNull();
});

test('under allow, a peer that went back to no TLS gets plain datagrams', () => {
  const one = keysOf(1, 2, false);
  one.stopSigning(2);
  expect(send(one)).toEqual(datagramOf(1));
  expect(one.open(datagramOf(2))).toEqual(datagramOf(2));
});
