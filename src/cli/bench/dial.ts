/** Opens a connection of the JavaScript load, and logs it in. */
import net from 'node:net';
import tls from 'node:tls';
import { type Access, type Login, passwordOf, tlsOptionsOf } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import { NO_STATUS, ReplyReader, readRefusal } from '../../core/protocol/replies.ts';

const AUTH = 0x2a;

export function dial(address: Address, access: Access, timeoutMs: number): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    const { host, port } = address;
    const frame = access.login === null ? null : authFrame(access.login);
    const socket =
      access.tls === null
        ? net.connect({ host, port })
        : tls.connect({ host, port, ...tlsOptionsOf(access.tls, address) });
    const reader = new ReplyReader();
    const receive = (chunk: Buffer): void => {
      reader.receive(new Uint8Array(chunk));
      if (reader.count === 0 && !reader.broken) return;
      socket.off('data', receive);
      if (reader.broken) socket.destroy(new Error('the answer to the login is malformed'));
      else if (reader.status[0] !== NO_STATUS) resolve(socket);
      else socket.destroy(new Error(`the login was refused: ${readRefusal(reader, 0).code}`));
    };
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error('no connection')));
    socket.on('error', reject);
    socket.once('close', () => reject(new Error('the node closed the connection')));
    socket.once(access.tls === null ? 'connect' : 'secureConnect', () => {
      if (frame === null) resolve(socket);
      else socket.on('data', receive).write(frame);
    });
  });
}

export function authFrame(login: Login): Uint8Array {
  const [user, password] = [Buffer.from(login.user), Buffer.from(passwordOf(login))];
  const writer = new FrameWriter(0);
  const at = writer.frame(AUTH, 0, 0, 8 + user.length + password.length);
  writer.string(writer.string(at, user, 0, user.length), password, 0, password.length);
  return writer.take();
}
