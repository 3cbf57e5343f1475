/**
 * Free ports for a node: P and P + 2000 over TCP, P + 1000 over UDP.
 *
 * They are below the ephemeral range, so no outgoing connection takes one while a node is down.
 * A port is unbound until its node listens, and another test, also in another process, could pick
 * it meanwhile. So this process reserves P by binding it over UDP, which no node does.
 */
import dgram from 'node:dgram';
import net from 'node:net';

export const HOST = '127.0.0.1';
/** P lies in one of these blocks, so that two different values of P share none of their ports. */
const BLOCKS = [20_000, 23_000, 26_000, 29_000];
const BLOCK_PORTS = 760;
const TRIES_MAX = 1000;
const RESERVATIONS_MAX = 100;

const reservations: dgram.Socket[] = [];

/** `taken` are those given out before; the new one is added. */
export function freePort(taken: Set<number>): Promise<number> {
  return freePorts(1, taken);
}

/** The first of `count` ports in a row that are free for a node each. */
export async function freePorts(count: number, taken: Set<number>): Promise<number> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const first = BLOCKS[randomBelow(BLOCKS.length)]! + randomBelow(BLOCK_PORTS - count);
    const row = Array.from({ length: count }, (_, at) => first + at);
    const wanted = row.flatMap(wantedBy);
    if (wanted.some((port) => taken.has(port))) continue;
    const areFree = await Promise.all(row.map(reserveIfFree));
    if (!areFree.every(Boolean)) continue;
    for (const port of wanted) taken.add(port);
    return first;
  }
  throw new Error('no free ports');
}

const randomBelow = (limit: number): number => Math.floor(Math.random() * limit);

const wantedBy = (port: number): number[] => [port, port + 1000, port + 2000];

async function reserveIfFree(port: number): Promise<boolean> {
  const reservation = await bindUdp(port);
  if (reservation === null) return false;
  reservations.push(reservation.unref());
  if (reservations.length > RESERVATIONS_MAX) reservations.shift()!.close();
  const areFree = [isTcpFree(port), isUdpFree(port + 1000), isTcpFree(port + 2000)];
  return (await Promise.all(areFree)).every(Boolean);
}

function isTcpFree(port: number): Promise<boolean> {
  const server = net.createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(port, HOST, () => server.close(() => resolve(true)));
  });
}

async function isUdpFree(port: number): Promise<boolean> {
  const socket = await bindUdp(port);
  if (socket === null) return false;
  await new Promise<void>((resolve) => socket.close(resolve));
  return true;
}

function bindUdp(port: number): Promise<dgram.Socket | null> {
  const socket = dgram.createSocket('udp4');
  return new Promise((resolve) => {
    socket.once('error', () => socket.close(() => resolve(null)));
    socket.bind(port, HOST, () => resolve(socket));
  });
}
