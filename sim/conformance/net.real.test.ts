/** Tests the rules of src/ports/net.ts on the simulated, plain and native networks. */
import { networkInterfaces } from 'node:os';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { concatBytes } from '../../src/base/bytes.ts';
import { nodeId } from '../../src/base/units.ts';
import { EXPRESS, PeerFrameWriter } from '../../src/core/protocol/peer-frame.ts';
import type { ConnectionId, NetEvent } from '../../src/ports/net.ts';
import { type NetUnderTest, type NodeUnderTest, netWorlds, type TestClient } from './net-worlds.ts';

const MIB = 1024 * 1024;
const HAS_IPV6 = Object.values(networkInterfaces())
  .flat()
  .some((one) => one?.address === '::1');

/** A byte pattern that reveals any shift, loss or repetition. */
function pattern(length: number, salt = 0): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at++) bytes[at] = Math.imul(at + salt, 0x9e37_79b1) >>> 24;
  return bytes;
}

/** A peer frame from node 1 with a body of `bytes` bytes. */
function peerFrame(bytes: number, salt = 0, flags = 0): Uint8Array {
  const writer = new PeerFrameWriter();
  const none = new Uint8Array(16);
  writer.begin({ from: 1, to: 2, cluster: none, fromStore: none, toStore: none }, flags);
  writer.addMessage({ channel: 1, type: 1, group: 0 }, [pattern(bytes, salt)]);
  return writer.finish();
}

const same = (left: Uint8Array, right: Uint8Array): boolean => Buffer.compare(left, right) === 0;

const eventsOf = (node: NodeUnderTest, connection: ConnectionId): NetEvent[] =>
  node.events.filter((event) => 'connection' in event && event.connection === connection);

const kindsOf = (node: NodeUnderTest, connection: ConnectionId): string[] =>
  eventsOf(node, connection).map(({ kind }) => kind);

const sizeOf = (node: NodeUnderTest, connection: ConnectionId): number =>
  eventsOf(node, connection).reduce(
    (size, event) => size + (event.kind === 'received' ? event.bytes.length : 0),
    0,
  );

const bytesOf = (node: NodeUnderTest, connection: ConnectionId): Uint8Array =>
  concatBytes(
    eventsOf(node, connection).flatMap((event) => (event.kind === 'received' ? [event.bytes] : [])),
  );

const framesOf = ({ events }: NodeUnderTest, kind: 'peer-frame' | 'gossip'): Uint8Array[] =>
  events.flatMap((event) => (event.kind === kind ? [event.bytes] : []));

const linksOf = ({ events }: NodeUnderTest): string[] =>
  events.flatMap((event) =>
    event.kind === 'peer-link' ? [`${event.peer} ${event.up ? 'up' : 'down'}`] : [],
  );

describe.each(netWorlds)('$name', ({ open, missing }) => {
  if (missing !== null) {
    test.skip(`is not tried: no native helper, ${missing}`, () => {});
    return;
  }
  let net: NetUnderTest;
  beforeEach(async () => {
    net = await open();
  });
  afterEach(() => net.close());

  /** A client and the number under which node 1 knows it. */
  async function connected(): Promise<{ client: TestClient; id: ConnectionId }> {
    const { events } = net.one;
    const before = events.length;
    const client = await net.connect();
    const isConnected = (event: NetEvent): boolean => event.kind === 'connected';
    await net.until(() => events.slice(before).some(isConnected));
    const event = events.slice(before).find(isConnected);
    return { client, id: (event as { connection: ConnectionId }).connection };
  }

  describe('clients', () => {
    test('a silent client is announced, with an address', async () => {
      const { id } = await connected();
      const [event] = eventsOf(net.one, id);
      expect(event).toMatchObject({ kind: 'connected', address: expect.stringMatching(/./) });
    });

    test.each([1, 2, 3, 16, 17, 1_000, 70_000])(
      'bytes sent %i at a time arrive once and in order',
      async (size) => {
        const { client, id } = await connected();
        const sent = pattern(Math.min(200_000, size * 100));
        for (let at = 0; at < sent.length; at += size) client.send(sent.subarray(at, at + size));
        await net.until(() => sizeOf(net.one, id) >= sent.length);
        expect(same(bytesOf(net.one, id), sent)).toBe(true);
      },
    );

    test('a connection that only starts like a peer is a client', async () => {
      const { client, id } = await connected();
      const hello = Uint8Array.of(0xa9, 0xec, 0xbd, 0x10, 0x20, 0, 0, 0, 0, 0, 0, 12, 0, 0, 0, 1);
      const rest = Uint8Array.of(0, 2, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0);
      for (const byte of [...hello, ...rest]) client.send(Uint8Array.of(byte));
      await net.until(() => bytesOf(net.one, id).length === hello.length + rest.length);
      expect(bytesOf(net.one, id)).toEqual(concatBytes([hello, rest]));
    });

    test('what the node sends reaches the client once and in order', async () => {
      const { client, id } = await connected();
      const pieces = Array.from({ length: 200 }, (_, at) => pattern(at * 13, at));
      for (const piece of pieces) net.one.port.send(id, piece);
      const sent = concatBytes(pieces);
      await net.until(() => client.receivedBytes() >= sent.length);
      expect(same(client.received(), sent)).toBe(true);
    });

    test('bytes that the port does not keep may change once they were sent', async () => {
      const { client, id } = await connected();
      const sent = pattern(300_000);
      const bytes = sent.slice();
      net.one.port.send(id, bytes);
      if (!net.one.port.keepsBytes) bytes.fill(0);
      await net.until(() => client.receivedBytes() === sent.length);
      expect(same(client.received(), sent)).toBe(true);
    });

    test('connection ids are never reused', async () => {
      const ids: ConnectionId[] = [];
      for (let n = 0; n < 3; n++) {
        const { client, id } = await connected();
        ids.push(id);
        client.reset();
        await net.until(() => kindsOf(net.one, id).includes('closed'));
      }
      expect(new Set(ids).size).toBe(3);
    });

    test('a paused connection delivers nothing until it is resumed', async () => {
      const { client, id } = await connected();
      net.one.port.pause(id);
      await net.rest();
      const sent = pattern(8 * MIB);
      client.send(sent);
      await net.rest();
      expect(bytesOf(net.one, id)).toHaveLength(0);
      net.one.port.resume(id);
      await net.until(() => sizeOf(net.one, id) >= sent.length);
      expect(same(bytesOf(net.one, id), sent)).toBe(true);
    });

    test('a slow reader leaves unsent bytes, and the node learns when they drain', async () => {
      const { client, id } = await connected();
      client.read(false);
      // The kernel's buffers may hold up to 36 MiB.
      const all = pattern(48 * MIB);
      let unsent = 0;
      let sentBytes = 0;
      while (unsent <= MIB && sentBytes < all.length) {
        net.one.port.send(id, all.subarray(sentBytes, sentBytes + 2 * MIB));
        sentBytes += 2 * MIB;
        await net.rest();
        unsent = net.one.port.unsentBytes(id);
      }
      const sent = all.subarray(0, sentBytes);
      expect(unsent).toBeGreaterThan(MIB);
      expect(unsent).toBeLessThanOrEqual(sent.length);
      expect(kindsOf(net.one, id)).not.toContain('drained');
      client.read(true);
      await net.until(() => client.receivedBytes() >= sent.length);
      await net.until(() => kindsOf(net.one, id).includes('drained'));
      expect(net.one.port.unsentBytes(id)).toBe(0);
      expect(same(client.received(), sent)).toBe(true);
    });

    test('a flushing close sends everything first, then ends both sides once', async () => {
      const { client, id } = await connected();
      client.send(pattern(100_000));
      const sent = pattern(4 * MIB);
      net.one.port.send(id, sent);
      net.one.port.close(id, false);
      net.one.port.send(id, pattern(10));
      await net.until(() => client.isClosed() && kindsOf(net.one, id).includes('closed'));
      await net.rest();
      expect(same(client.received(), sent)).toBe(true);
      expect(kindsOf(net.one, id).filter((kind) => kind === 'closed')).toHaveLength(1);
      expect(kindsOf(net.one, id).at(-1)).toBe('closed');
    });

    test('a reset ends both sides at once', async () => {
      const { client, id } = await connected();
      client.read(false);
      net.one.port.send(id, pattern(32 * MIB));
      net.one.port.close(id, true);
      client.read(true);
      await net.until(() => client.isClosed() && kindsOf(net.one, id).includes('closed'));
      expect(client.receivedBytes()).toBeLessThan(32 * MIB);
      expect(kindsOf(net.one, id).at(-1)).toBe('closed');
    });

    test('when a client resets, closed is the last event', async () => {
      const { client, id } = await connected();
      client.send(pattern(1_000));
      await net.until(() => bytesOf(net.one, id).length === 1_000);
      client.reset();
      await net.until(() => kindsOf(net.one, id).includes('closed'));
      await net.rest();
      expect(kindsOf(net.one, id).filter((kind) => kind === 'closed')).toHaveLength(1);
      expect(kindsOf(net.one, id).at(-1)).toBe('closed');
    });

    const endsOf = (id: ConnectionId): string[] =>
      kindsOf(net.one, id).filter((kind) => kind.endsWith('closed'));

    test.each([0, 100_000])(
      'a client that half-closes after %i bytes still reads',
      async (size) => {
        const { client, id } = await connected();
        const { port } = net.one;
        port.pause(id);
        client.send(pattern(size));
        client.halfClose();
        await net.rest();
        port.resume(id);
        await net.until(() => endsOf(id).length > 0);
        expect([sizeOf(net.one, id), kindsOf(net.one, id).at(-1)]).toEqual([size, 'half-closed']);
        const sent = pattern(MIB);
        port.send(id, sent.subarray(0, 10));
        await net.until(() => client.receivedBytes() === 10);
        port.send(id, sent.subarray(10));
        port.close(id, false);
        await net.until(() => client.isClosed() && endsOf(id).includes('closed'));
        expect(same(client.received(), sent)).toBe(true);
        expect(endsOf(id)).toEqual(['half-closed', 'closed']);
      },
    );

    test.each(['node', 'client'])('the %s can reset a half-closed connection', async (side) => {
      const { client, id } = await connected();
      client.halfClose();
      await net.until(() => endsOf(id).length > 0);
      if (side === 'node') net.one.port.close(id, true);
      else client.reset();
      await net.until(() => {
        net.one.port.send(id, pattern(1));
        return endsOf(id).includes('closed');
      });
      expect(endsOf(id)).toEqual(['half-closed', 'closed']);
    });

    test('calls on a closed connection do nothing', async () => {
      const { client, id } = await connected();
      client.reset();
      await net.until(() => kindsOf(net.one, id).includes('closed'));
      const { port } = net.one;
      port.send(id, pattern(10));
      port.pause(id);
      port.resume(id);
      port.close(id, false);
      port.close(id, true);
      expect(port.unsentBytes(id)).toBe(0);
      await net.rest();
      expect(kindsOf(net.one, id).filter((kind) => kind === 'closed')).toHaveLength(1);
    });

    test('connections do not mix', async () => {
      const pairs = [await connected(), await connected(), await connected()];
      for (const [salt, { client }] of pairs.entries()) client.send(pattern(5_000, salt));
      for (const [salt, { id }] of pairs.entries()) {
        await net.until(() => bytesOf(net.one, id).length >= 5_000);
        expect(same(bytesOf(net.one, id), pattern(5_000, salt))).toBe(true);
        net.one.port.send(id, pattern(500, salt + 7));
      }
      for (const [salt, { client }] of pairs.entries()) {
        await net.until(() => client.receivedBytes() >= 500);
        expect(same(client.received(), pattern(500, salt + 7))).toBe(true);
      }
    });
  });

  describe('peers', () => {
    const linked = (): Promise<void> =>
      net.until(() => linksOf(net.one).includes('2 up') && linksOf(net.two).includes('1 up'));

    test('both ends of a link report it up, and announce no client', async () => {
      await linked();
      await net.rest();
      expect([linksOf(net.one), linksOf(net.two)]).toEqual([['2 up'], ['1 up']]);
      expect(net.two.events.some(({ kind }) => kind === 'connected')).toBe(false);
    });

    test('frames are delivered whole and unchanged, small and large', async () => {
      await linked();
      const frames = [0, 8, 1_000, 65_536, 3 * MIB, 1, 16].map((bytes) => peerFrame(bytes));
      for (const frame of frames) net.one.port.sendPeer(nodeId(2), frame);
      await net.until(() => framesOf(net.two, 'peer-frame').length === frames.length);
      const sorted = (list: Uint8Array[]): Uint8Array[] => list.sort(Buffer.compare);
      const arrived = sorted(framesOf(net.two, 'peer-frame'));
      expect(sorted(frames).every((frame, at) => same(frame, arrived[at]!))).toBe(true);
      expect(framesOf(net.one, 'peer-frame')).toHaveLength(0);
    });

    test('both directions carry frames', async () => {
      await linked();
      net.one.port.sendPeer(nodeId(2), peerFrame(100, 1));
      net.two.port.sendPeer(nodeId(1), peerFrame(100, 2));
      await net.until(() => framesOf(net.two, 'peer-frame').length === 1);
      await net.until(() => framesOf(net.one, 'peer-frame').length === 1);
      expect(same(framesOf(net.one, 'peer-frame')[0]!, peerFrame(100, 2))).toBe(true);
    });

    test('express frames arrive, and a peer that stops is then reported as gone', async () => {
      await linked();
      const frame = peerFrame(100, 1, EXPRESS);
      while (framesOf(net.two, 'peer-frame').length === 0) {
        net.one.port.sendPeer(nodeId(2), frame);
        await net.rest();
      }
      expect(same(framesOf(net.two, 'peer-frame')[0]!, frame)).toBe(true);
      expect([linksOf(net.one), linksOf(net.two)]).toEqual([['2 up'], ['1 up']]);
      const isGone = () => net.one.events.some(({ kind }) => kind === 'peer-gone');
      expect(isGone()).toBe(false);
      net.stopTwo();
      await net.until(isGone);
    });

    test('a frame for an unknown or stopped node is dropped silently', async () => {
      await linked();
      net.stopTwo();
      await net.until(() => linksOf(net.one).at(-1) === '2 down');
      net.one.port.sendPeer(nodeId(2), peerFrame(10));
      net.one.port.sendPeer(nodeId(9), peerFrame(10));
      net.one.port.sendGossip(nodeId(2), pattern(10));
      await net.rest();
      expect(framesOf(net.two, 'peer-frame')).toHaveLength(0);
    });

    test.skipIf(!HAS_IPV6)('a node that listens on :: gossips with an IPv4 peer', async () => {
      await net.close();
      net = await open('::');
      await linked();
      net.one.port.sendGossip(nodeId(2), pattern(100));
      await net.until(() => framesOf(net.two, 'gossip').length === 1);
      expect(same(framesOf(net.two, 'gossip')[0]!, pattern(100))).toBe(true);
    });

    test('a datagram arrives as it was sent', async () => {
      await linked();
      net.one.port.sendGossip(nodeId(2), pattern(1_400));
      await net.until(() => framesOf(net.two, 'gossip').length === 1);
      expect(same(framesOf(net.two, 'gossip')[0]!, pattern(1_400))).toBe(true);
    });
  });
});
