/** Many connections to a client port: idle ones, and ones that send requests but never read. */
import net from 'node:net';
import { newRequestView, writeRequest } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';

const AT_ONCE = 200;
const GETS = 64;

/** Waits for `event`. Ignores errors, because a close follows them. */
export async function arrival(
  socket: net.Socket,
  event: 'connect' | 'close' | 'drain',
): Promise<void> {
  await new Promise<void>((resolve) => socket.once(event, () => resolve()));
}

/** Opens `count` connections and returns those that were accepted. */
export async function crowd(port: number, count: number): Promise<net.Socket[]> {
  const sockets: net.Socket[] = [];
  for (let made = 0; made < count; made += AT_ONCE) {
    const some = Array.from({ length: Math.min(AT_ONCE, count - made) }, () => {
      const socket = net.connect({ host: HOST, port });
      socket.on('error', () => {});
      return Promise.race([
        arrival(socket, 'connect').then(() => socket),
        arrival(socket, 'close').then(() => null),
      ]);
    });
    for (const socket of await Promise.all(some)) if (socket !== null) sockets.push(socket);
  }
  return sockets;
}

/** Sends many GETs for `key` and never reads. */
export function askAndSleep(socket: net.Socket, key: Uint8Array): void {
  socket.pause();
  const writer = new FrameWriter(1);
  for (let seq = 1; seq <= GETS; seq++) {
    const view = { ...newRequestView(), command: REQUEST.GET, seq, key };
    writeRequest(writer, view);
  }
  socket.write(writer.take());
}
