/** A node with few file descriptors reserves some of them for its peers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import net from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { NodeId } from '../base/units.ts';
import { request } from '../core/protocol/testing/fixture.ts';
import { REQUEST } from '../core/protocol/wire.ts';
import { peerGreeting } from '../runtime/peers/greeting.ts';
import { removeDirectory, temporaryDirectory, until } from '../runtime/testing/cluster.ts';
import { MAIN } from '../runtime/testing/main-file.ts';
import { freePort, HOST } from '../runtime/testing/ports.ts';

const FEW = ['-c', 'ulimit -n 300; exec "$@"', 'sh'];
const CLIENTS = 200;

const PING = request({ command: REQUEST.PING, seq: 1 });

async function serve(port: number): Promise<void> {
  const directory = await temporaryDirectory();
  const flags = ['--id', '1', '--port', `${port}`, '--wal-dir', directory];
  const node = spawn('sh', [...FEW, process.execPath, MAIN, 'serve', ...flags], {
    stdio: 'ignore',
  });
  onTestFinished(async () => {
    const exit = once(node, 'exit');
    node.kill('SIGKILL');
    await exit;
    await removeDirectory(directory);
  });
}

interface Caller {
  readonly socket: net.Socket;
  isAnswered: boolean;
}

function call(port: number, greeting: Uint8Array): Caller {
  const socket = net.connect({ port, host: HOST });
  const caller = { socket, isAnswered: false };
  onTestFinished(() => void socket.destroy());
  socket
    .on('error', () => {})
    .once('data', () => {
      caller.isAnswered = true;
    });
  socket.write(greeting);
  return caller;
}

/** Whether the node accepted the connection. */
async function hasPlace(caller: Caller): Promise<boolean> {
  await until(() => caller.isAnswered || caller.socket.destroyed);
  return !caller.socket.destroyed;
}

test('many clients cannot lock out peers', async () => {
  const port = await freePort(new Set());
  await serve(port);
  await until(() => hasPlace(call(port, PING)));
  const crowd = Array.from({ length: CLIENTS }, () => call(port, PING));
  const places = await Promise.all(crowd.map(hasPlace));
  expect(places).toContain(true);
  expect(places).toContain(false);
  const peer = call(port, peerGreeting(2 as NodeId));
  // The node handles connections in order, so it rejects this one after it has seen the peer.
  expect(await hasPlace(call(port, PING))).toBe(false);
  expect(peer.socket.destroyed).toBe(false);
});
