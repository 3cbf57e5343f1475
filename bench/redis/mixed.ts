/**
 * The mixed load: each connection sends nine GETs and one SET with a time to live, one at a time,
 * over TLS and as a user with one prefix.
 *
 * valkey-benchmark cannot send it, because it pipelines a sequence of commands. This client is
 * slower than a server, so compare CPU and not rates. Its connections stay open between runs, so
 * handshakes and logins are not measured.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import { encodeCommands } from '../../src/core/protocol/resp/client.ts';
import { addressOf, callAt, type Server } from '../driver/contestant.ts';
import type { Opened } from './valkey-loads.ts';

export const MIXED_CONNECTIONS = 50;
/** The SETs take the keys in order. With so few, each is written again before it expires. */
const KEYS = 10_000;
const REQUESTS_PER_SET = 10;
const USER = 'bench';
const OK = '+OK\r\n';
const VALUE = '$3\r\nxxx\r\n';

interface Exchange {
  readonly request: Uint8Array;
  readonly reply: string;
}

const exchangeOf = (words: string[], reply: string): Exchange => ({
  request: encodeCommands([words]),
  reply,
});

/** Sends what `next` returns, each after the reply to the one before, until it returns null. */
function converse(socket: tls.TLSSocket, next: () => Exchange | null): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let wanted = '';
  const send = (): void => {
    const exchange = next();
    wanted = exchange?.reply ?? '';
    if (exchange === null) resolve();
    else socket.write(exchange.request);
  };
  const receive = (text: string): void => {
    if (text === wanted) send();
    else if (wanted.startsWith(text)) wanted = wanted.slice(text.length);
    else reject(new Error(`the mixed load got ${JSON.stringify(text)}`));
  };
  const lose = (): void => reject(new Error('the mixed load lost a connection'));
  socket.on('data', receive).on('close', lose);
  if (socket.destroyed) lose();
  else send();
  return promise.finally(() => socket.off('data', receive).off('close', lose));
}

async function logIn(server: Server, password: string): Promise<tls.TLSSocket> {
  const ca = readFileSync(server.access.tls!.caFile!);
  const socket = tls
    .connect({ ...addressOf(server), ca })
    .setNoDelay()
    .setEncoding('latin1');
  await once(socket, 'secureConnect');
  // 'close' follows, and fails the run.
  socket.on('error', () => {});
  const logins = [exchangeOf(['AUTH', USER, password], OK)];
  await converse(socket, () => logins.pop() ?? null);
  return socket;
}

export async function openMixed(server: Server): Promise<Opened> {
  const password = randomUUID();
  const rules = ['on', `>${password}`, '~cache:*', '+@all', '-@admin'];
  await callAt(server, 'ACL', 'SETUSER', USER, ...rules);
  const sockets: tls.TLSSocket[] = [];
  while (sockets.length < MIXED_CONNECTIONS) sockets.push(await logIn(server, password));
  const keys = Array.from({ length: KEYS }, (_, at) => `cache:${`${at}`.padStart(12, '0')}`);
  const gets = keys.map((key) => exchangeOf(['GET', key], VALUE));
  const sets = keys.map((key) => exchangeOf(['SET', key, 'xxx', 'EX', '60'], OK));
  let written = 0;
  const nextSet = () => sets[written++ % KEYS]!;
  const nextGet = () => gets[Math.floor(Math.random() * KEYS)]!;
  await Promise.all(sockets.map((it) => converse(it, () => (written < KEYS ? nextSet() : null))));

  async function send(requests: number) {
    let left = requests;
    const startedAt = performance.now();
    const runs = sockets.map((socket, at) => {
      // Connections start at different places of the cycle, so their SETs do not come together.
      let sent = at;
      return converse(socket, () => {
        if (left-- <= 0) return null;
        return ++sent % REQUESTS_PER_SET === 0 ? nextSet() : nextGet();
      });
    });
    await Promise.all(runs);
    return { rate: (1000 * requests) / (performance.now() - startedAt) };
  }

  return {
    send,
    close() {
      for (const socket of sockets) socket.destroy();
    },
  };
}
