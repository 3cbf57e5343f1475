/**
 * The visits of the soak test. Each opens a connection of its own, uses one feature, and leaves.
 *
 * The stored data is bounded. Names of channels, clients and expiring keys never repeat, so whatever a
 * node keeps for them after the visit adds up.
 */
import { once } from 'node:events';
import { get } from 'node:http';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { addressText } from '../../../src/client/address.ts';
import { encodeCommands } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { demand } from '../harness/verdict.ts';
import { succeed, type Words } from '../heavy/exchange.ts';

/** `serial` counts the visits of this kind. */
type Visit = (cluster: Cluster, id: number, serial: number) => Promise<void>;

const KEYS = 5000;
const STAY_MS = 500;
const VALUE = 'x'.repeat(2000);
const SCRIPT = "return redis.call('INCRBY', KEYS[1], #ARGV[1])";

/** It sends `times` groups of commands, and reads all replies. */
const pipeline =
  (times: number, commandsOf: (number: number) => Words[]): Visit =>
  (cluster, id, serial) =>
    succeed(
      cluster.address(id),
      Array.from({ length: times }, (_, at) => encodeCommands(commandsOf(serial * times + at))),
    );

/** It leaves without cleaning up, with a reset at every second time. `tail` is an unfinished request. */
const abandoned =
  (commandsOf: (serial: number) => Words[], tail = ''): Visit =>
  async (cluster, id, serial) => {
    const socket = net.connect(cluster.address(id)).setEncoding('latin1');
    let replies = '';
    socket.on('data', (text) => {
      replies += text;
    });
    socket.write(encodeCommands([['CLIENT', 'SETNAME', `guest-${serial}`], ...commandsOf(serial)]));
    socket.write(tail);
    const leave = () => (serial % 2 === 0 ? socket.destroy() : socket.resetAndDestroy());
    await Promise.all([once(socket, 'close'), sleep(STAY_MS).then(leave)]);
    demand(!/^-/m.test(replies), replies);
  };

const library: Visit = async (cluster, id, serial) => {
  const client = new ApexClient([addressText(cluster.address(id))], { environment: false });
  try {
    await client.put(`library:${serial % KEYS}`, `${serial}`);
    await client.get(`library:${serial % KEYS}`);
  } finally {
    await client.close();
  }
};

const HTTP_PATHS = ['/metrics', '/api/v1/status', '/api/v1/events', '/api/v1/keys'];

const http: Visit = async (cluster, id, serial) => {
  const url = `http://${cluster.httpAddress(id)}${HTTP_PATHS[serial % HTTP_PATHS.length]}`;
  const [response] = await once(get(url, { agent: false }), 'response');
  await sleep(STAY_MS);
  response.destroy();
  demand(response.statusCode === 200, `${url} answered ${response.statusCode}`);
};

export const VISITS: Readonly<Record<string, Visit>> = {
  strings: pipeline(100, (at) => [
    ['SET', `key:${at % KEYS}`, VALUE.slice((at * 37) % VALUE.length)],
  ]),
  reads: pipeline(50, (at) => [
    ['GET', `key:${(at * 7) % KEYS}`],
    ['HGETALL', `hash:${at % 97}`],
  ]),
  expiry: pipeline(30, (at) => [['SET', `session:${at}`, VALUE, 'PX', '2000']]),
  collections: pipeline(15, (at) => [
    ['HSET', `hash:${at % 97}`, `${at % 20}`, `${at}`],
    ['ZADD', 'ranking', `${at}`, `player:${at % KEYS}`],
    ['XADD', 'events', 'MAXLEN', '500', '*', 'number', `${at}`],
    ['LPUSH', 'recent', VALUE],
    ['LTRIM', 'recent', '0', '499'],
  ]),
  transactions: pipeline(3, (at) => [
    ['EVAL', SCRIPT, '1', 'counter', `${at}`],
    ...[['MULTI'], ['INCR', 'counter'], ['PUBLISH', 'news', VALUE], ['EXEC']],
  ]),
  subscriber: abandoned((serial) => [
    ['SUBSCRIBE', 'news', `channel:${serial}`],
    ['PSUBSCRIBE', `pattern:${serial}:*`],
  ]),
  blocked: abandoned((serial) => [['BLPOP', `queue:${serial}`, '0']]),
  tracking: abandoned((serial) => [
    ['HELLO', '3'],
    ['CLIENT', 'TRACKING', 'ON'],
    ['MGET', 'counter', `key:${serial % KEYS}`],
  ]),
  unfinished: abandoned(
    (serial) => [['WATCH', `watched:${serial}`], ['MULTI'], ['SET', 'never', VALUE]],
    `*3\r\n$3\r\nSET\r\n$5\r\nnever\r\n$100000\r\n${VALUE.repeat(20)}`,
  ),
  library,
  http,
};
