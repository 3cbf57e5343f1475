import { expect, test } from 'vitest';
import { nodeId } from '../../base/units.ts';
import { AcceptorProof, CallerProof, type Ends } from './proof.ts';
import { readProof, readRequest, requestFrame } from './proof-frame.ts';
import { PeerSecret } from './secret.ts';

const ENDS: Ends = { caller: nodeId(1), acceptor: nodeId(2) };

function secretOf(byte: number): PeerSecret {
  const secret = new PeerSecret();
  secret.value = new Uint8Array(32).fill(byte);
  return secret;
}

function begin(own = secretOf(1), other = secretOf(1), ends = ENDS) {
  const [caller, acceptor] = [new CallerProof(own), new AcceptorProof(other, ends)];
  return { caller, acceptor, proof: readProof(caller.step(ENDS, acceptor.offer)!)! };
}

test('two nodes with one secret prove it to each other, and get the same key for gossip', () => {
  const { caller, acceptor, proof } = begin();
  const key = acceptor.check(proof);
  expect(caller.step(ENDS, acceptor.offer)).toBeNull();
  expect([caller.state, acceptor.isProved]).toEqual(['proved', true]);
  expect(caller.gossipKey).toEqual(key);
  expect([proof.mac, acceptor.offer.token].map((it) => Buffer.compare(it, key!))).not.toContain(0);
});

test('a caller with another secret is refused, and gets nothing that depends on the secret', () => {
  const { caller, acceptor, proof } = begin(secretOf(2));
  expect(acceptor.check(proof)).toBeNull();
  expect(acceptor.offer.token).toEqual(new Uint8Array(32));
  caller.step(ENDS, acceptor.offer);
  expect([caller.state, acceptor.isProved]).toEqual(['wrong', false]);
});

test('a proof fits no other connection, and no other pair of nodes', () => {
  expect(begin().acceptor.check(begin().proof)).toBeNull();
  for (const other of [{ caller: nodeId(3) }, { acceptor: nodeId(3) }]) {
    const { acceptor, proof } = begin(secretOf(1), secretOf(1), { ...ENDS, ...other });
    expect(acceptor.check(proof)).toBeNull();
  }
});

test("an acceptor that returns the caller's own proof has proved nothing", () => {
  const { caller, acceptor, proof } = begin();
  caller.step(ENDS, { ...acceptor.offer, verdict: 'proved', token: proof.mac });
  expect(caller.state).toBe('wrong');
});

test('the proof starts over when the acceptor gets another secret', () => {
  const other = secretOf(2);
  const { caller, acceptor, proof } = begin(secretOf(1), other);
  acceptor.check(proof);
  other.value = secretOf(1).value;
  acceptor.refresh();
  expect(acceptor.check(readProof(caller.step(ENDS, acceptor.offer)!)!)).not.toBeNull();
});

test('a request is read back, and one that is cut short is refused', () => {
  const request = { ticket: new Uint8Array(32).fill(9), user: 'root', password: Uint8Array.of(1) };
  const frame = requestFrame(request);
  expect(readRequest(frame)).toEqual(request);
  for (const bytes of [80, 112, 120]) expect(readRequest(frame.subarray(0, bytes))).toBeNull();
  expect(readProof(frame.subarray(0, 88))).toBeNull();
});
