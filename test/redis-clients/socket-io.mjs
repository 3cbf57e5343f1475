// Socket.IO with one server at each of the ports in the arguments. Ends with 0 if broadcasts and
// requests reach all servers.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { createAdapter } from '@socket.io/redis-adapter';
import { Redis } from 'ioredis';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';

const HOST = '127.0.0.1';

async function startSite(port, number) {
  const [publisher, subscriber] = [new Redis(port, HOST), new Redis(port, HOST)];
  const http = createServer().listen(0, HOST);
  await once(http, 'listening');
  const adapter = createAdapter(publisher, subscriber, { requestsTimeout: 120_000 });
  const server = new Server(http, { adapter });
  server.on('connection', (socket) => socket.join(`room ${number}`));
  server.on('who', (answer) => answer(number));
  // The subscriptions are confirmed before this is answered.
  await subscriber.ping();
  const texts = [];
  const browser = io(`http://${HOST}:${http.address().port}`, { transports: ['websocket'] });
  browser.on('text', (text) => texts.push(text));
  await once(browser, 'connect');
  return { server, texts };
}

const sites = await Promise.all(process.argv.slice(2).map(Number).map(startSite));
const numbers = sites.map((_, number) => number);
const [{ server: first }] = sites;

for (const number of numbers) first.to(`room ${number}`).emit('text', `only ${number}`);
first.emit('text', 'everyone');
while (!sites.every(({ texts }) => texts.includes('everyone'))) await sleep(10);
for (const [number, { texts }] of sites.entries()) {
  assert.deepEqual(texts, [`only ${number}`, 'everyone']);
}

// A request waits for as many answers as PUBSUB NUMSUB has counted.
for (const [number, { server }] of sites.entries()) {
  // A node that stalls for seconds is not counted meanwhile.
  while ((await server.of('/').adapter.serverCount()) < sites.length) await sleep(10);
  assert.equal((await server.fetchSockets()).length, sites.length);
  const others = numbers.filter((other) => other !== number);
  assert.deepEqual((await server.serverSideEmitWithAck('who')).sort(), others);
}
process.exit(0);
