/** What a real kernel reports about a reply decides whether its popped element comes back. */

import { once } from 'node:events';
import net from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { RespConnection } from '../../client/resp-connection.ts';
import { heldElements, heldPopsOf } from '../../core/features/redelivery/draft-pops.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { openNativeListeners } from '../native/listeners.ts';
import { loadAddon } from '../native/load.ts';
import {
  bootOn,
  closeCluster,
  good,
  isSettled,
  openAnywhere,
  removeDirectory,
  temporaryDirectory,
  until,
} from '../testing/cluster.ts';

const HOST = '127.0.0.1';
const ANYWHERE = { port: 0, peerPort: null, gossipPort: 0, httpPort: 0 };
const { addon } = loadAddon();

const openNative = async () =>
  good(await openNativeListeners({ binding: addon!.net, isThreaded: true }, HOST, ANYWHERE));

const NETS = [
  { name: 'plain', open: openAnywhere },
  ...(addon === null ? [] : [{ name: 'native', open: openNative }]),
];

async function start(open: (typeof NETS)[number]['open']) {
  const directory = await temporaryDirectory();
  const members = await bootOn(directory, [await open()], { knobs: { redeliverMs: 4000 } });
  onTestFinished(() => closeCluster(members).then(() => removeDirectory(directory)));
  await until(() => isSettled(members));
  const { store } = members[0]!.daemon.node.state.groups[0]!;
  const { port } = members[0]!.listeners.ports;
  const client = new RespConnection({ host: HOST, port }, { timeoutMs: 30_000 });
  onTestFinished(() => client.close());
  const pop = (key: string): net.Socket => {
    const socket = net.connect(port, HOST);
    onTestFinished(() => void socket.destroy());
    socket.write(`CLIENT SETINFO LIB-NAME worker\r\nLPOP rq:queue:${key}\r\n`);
    return socket;
  };
  return { store, client, pop };
}

test.each(NETS)(
  'the $name net tells a reply that has arrived from one that has not',
  async ({ open }) => {
    const { store, client, pop } = await start(open);
    const keysLeft = async () =>
      textOf(await client.call('EXISTS', 'rq:queue:a', 'rq:queue:large'));

    // The node's kernel takes all of this, but that of a client which does not read takes only a part.
    await client.call('RPUSH', 'rq:queue:large', 'x'.repeat(1_000_000));
    await client.call('RPUSH', 'rq:queue:a', 'a', 'b');
    const stuck = pop('large').pause();
    await until(() => heldElements(store) === 1);
    pop('a').resume();
    await once(pop('a').end().resume(), 'close');
    while ((await keysLeft()) !== '0');
    await until(() => heldElements(store) <= 1);
    expect([await keysLeft(), heldElements(store)]).toEqual(['0', 1]);
    stuck.resetAndDestroy();
    await until(() => heldElements(store) === 0);
    expect([await keysLeft(), heldPopsOf(store).returnedElements]).toEqual(['1', 1]);
  },
);

test.each(NETS)('the $name net finds the reset that follows a FIN', async ({ open }) => {
  const { store, client, pop } = await start(open);
  await client.call('RPUSH', 'rq:queue:a', 'a');
  for (const [returned, isSettledFirst] of [false, true].entries()) {
    const frozen = pop('a').pause();
    await until(() => heldElements(store) === 1);
    await client.call('PING');
    if (isSettledFirst) await until(() => heldElements(store) === 0);
    await once(frozen.end(), 'finish');
    await client.call('PING');
    frozen.destroy();
    await until(() => heldPopsOf(store).returnedElements > returned);
  }
  expect(textOf(await client.call('LLEN', 'rq:queue:a'))).toBe('1');
});
