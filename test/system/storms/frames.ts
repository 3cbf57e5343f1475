/**
 * Sends invalid frames to each listener. When the node closes a connection, it opens the next.
 *
 * Valid frames are always mutated first, because a node trusts any peer frame with correct CRCs.
 */
import dgram from 'node:dgram';
import net from 'node:net';
import { fromHex } from '../../../src/base/bytes.ts';
import { type ClusterId, nodeId } from '../../../src/base/units.ts';
import { newRequestView, writeRequest } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { CHANNEL, PeerFrameWriter } from '../../../src/core/protocol/peer-frame.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { encodeMessage } from '../../../src/core/swim/message.ts';
import { peerGreeting } from '../../../src/runtime/peers/greeting.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import type { Cluster, Health } from '../harness/cluster.ts';
import { demand } from '../harness/verdict.ts';
import type { Bytes } from './bytes.ts';
import { arrival } from './crowds.ts';

/** Frames per write. */
const PIECE_FRAMES = 200;

/** The first unparsable frame closes a connection, and later frames on it are lost. */
export const PER_CONNECTION = { random: Number.POSITIVE_INFINITY, changed: 5 } as const;
const GOSSIP_PORTS = 1_000;

/** A protocol's greeting and frame generators. */
export interface Protocol {
  readonly greeting: Uint8Array;
  readonly good: () => Uint8Array;
  /** A random frame with enough of a valid header to pass the first check. */
  readonly random: () => Uint8Array;
}

export function clientProtocol(bytes: Bytes): Protocol {
  const good = (): Uint8Array => {
    const writer = new FrameWriter(1);
    const view = newRequestView();
    view.command = [REQUEST.GET, REQUEST.PUT, REQUEST.PING, REQUEST.APPEND][bytes.below(4)]!;
    view.key = new TextEncoder().encode('storm');
    view.value = bytes.random(bytes.below(100));
    view.seq = 1 + bytes.below(1000);
    writeRequest(writer, view);
    return writer.take();
  };
  const random = (): Uint8Array => {
    const payload = bytes.below(200);
    const frame = bytes.random(16 + payload);
    frame.set([0xa9, 0xec, 0xbd, 0x10], 0);
    frame.set([0, 0, 0, payload], 8);
    return frame;
  };
  return { greeting: new Uint8Array(0), good, random };
}

export function peerProtocol(bytes: Bytes, of: Health, to: Health): Protocol {
  const address = {
    from: of.node,
    to: to.node,
    cluster: fromHex(of.cluster!),
    fromStore: fromHex(of.store!),
    toStore: fromHex(to.store!),
  };
  const good = (): Uint8Array => {
    const frame = new PeerFrameWriter();
    frame.begin(address);
    const channels = Object.values(CHANNEL);
    const channel = channels[bytes.below(channels.length)]!;
    const body = bytes.random(8 * bytes.below(20));
    frame.addMessage({ channel, type: bytes.below(12), group: bytes.below(3) }, [body]);
    // Corrupt it here already, so that its CRC is never correct.
    const made = frame.finish().slice();
    made[76]! ^= 1;
    made[77]! ^= 1;
    return made;
  };
  const random = (): Uint8Array => {
    const frame = bytes.random(80 + 8 * bytes.below(20));
    frame.set(good().subarray(0, 8), 0);
    new DataView(frame.buffer).setUint32(8, frame.length, true);
    return frame;
  };
  return { greeting: peerGreeting(nodeId(of.node)), good, random };
}

export function gossipProtocol(bytes: Bytes, of: Health, to: Health): Protocol {
  const sender = {
    id: nodeId(of.node),
    state: 'alive',
    incarnation: 0,
    address: `${HOST}:1`,
    accuser: nodeId(0),
  } as const;
  const good = (): Uint8Array =>
    encodeMessage({
      kind: 'ping',
      target: nodeId(to.node),
      sequence: bytes.below(1_000_000),
      clusterId: of.cluster as ClusterId,
      subject: nodeId(0),
      sender,
      updates: [],
    });
  return {
    greeting: new Uint8Array(0),
    good,
    random: () => bytes.random(8 * bytes.below(150)),
  };
}

export interface Thrown {
  readonly next: () => Uint8Array;
  readonly count: number;
  readonly perConnection: number;
}

/** Sends all frames to `port`. Returns the number of connections used. */
export async function sendFrames(
  port: number,
  protocol: Protocol,
  { next, count, perConnection }: Thrown,
): Promise<number> {
  let connections = 0;
  for (let left = count; left > 0; connections++) {
    left -= await sendSome(port, protocol, next, Math.min(left, perConnection));
  }
  return connections;
}

/** Sends until the node closes the connection. */
async function sendSome(
  port: number,
  { greeting }: Protocol,
  next: () => Uint8Array,
  count: number,
): Promise<number> {
  const socket = net.connect({ host: HOST, port });
  socket.on('error', () => {});
  const isOpen = await Promise.race([
    arrival(socket, 'connect').then(() => true),
    arrival(socket, 'close').then(() => false),
  ]);
  demand(isOpen, `port ${port} refuses connections`);
  socket.resume();
  socket.write(greeting);
  let sent = 0;
  while (sent < count && !socket.destroyed && socket.writable) {
    const pieces = Array.from({ length: Math.min(PIECE_FRAMES, count - sent) }, next);
    sent += pieces.length;
    const isTaken = socket.write(Buffer.concat(pieces));
    if (!isTaken) await Promise.race([arrival(socket, 'drain'), arrival(socket, 'close')]);
    else await new Promise((resolve) => setImmediate(resolve));
  }
  // The node reads the rest and then closes its side.
  socket.end();
  if (!socket.destroyed) await arrival(socket, 'close');
  return sent;
}

export async function sendDatagrams(port: number, { next, count }: Thrown): Promise<void> {
  const socket = dgram.createSocket('udp4');
  for (let sent = 0; sent < count; sent += PIECE_FRAMES) {
    const last = Math.min(PIECE_FRAMES, count - sent);
    const pieces = Array.from({ length: last }, next);
    await Promise.all(
      pieces.map(
        (piece) => new Promise((resolve) => socket.send(piece, port + GOSSIP_PORTS, HOST, resolve)),
      ),
    );
  }
  socket.close();
}

export async function healthOf(cluster: Cluster, id: number): Promise<Health> {
  const health = await cluster.health(id);
  demand(
    health?.cluster != null && health.store != null,
    `node ${id} does not report its identity`,
  );
  return health;
}
