/** What a real kernel reports about a reply decides whether its popped element comes back. */
import { once } from 'node:events';
import net from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { RespConnection } from '../../client/resp-connection.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { heldElements } from '../../core/store/transactions/held-pops.ts';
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

test.each(NETS)(
  'the $name net tells a reply that has arrived from one that has not',
  async ({ open }) => {
    const directory = await temporaryDirectory();
    const settings = { ...DEFAULT_SETTINGS, named: { ...USUAL_NAMED, redeliverPrefixes: ['q'] } };
    const members = await bootOn(directory, [await open()], {
      knobs: { settings, redeliverMs: 2000 },
    });
    onTestFinished(() => closeCluster(members).then(() => removeDirectory(directory)));
    await until(() => isSettled(members));
    const { store } = members[0]!.daemon.node.state.groups[0]!;
    const { port } = members[0]!.listeners.ports;
    const client = new RespConnection({ host: HOST, port }, { timeoutMs: 30_000 });
    onTestFinished(() => client.close());
    const pop = (key: string): net.Socket => {
      const socket = net.connect(port, HOST);
      onTestFinished(() => void socket.destroy());
      socket.write(`LPOP ${key}\r\n`);
      return socket;
    };
    const keysLeft = async () => textOf(await client.call('EXISTS', 'q', 'qlarge'));

    // The node's kernel takes all of this, but that of a client which does not read takes only a part.
    await client.call('RPUSH', 'qlarge', 'x'.repeat(1_000_000));
    await client.call('RPUSH', 'q', 'a', 'b');
    const stuck = pop('qlarge').pause();
    await until(() => heldElements(store) === 1);
    await once(pop('q'), 'data');
    await once(pop('q').end().resume(), 'close');
    await until(() => heldElements(store) <= 1);
    expect([await keysLeft(), heldElements(store)]).toEqual(['0', 1]);
    stuck.resetAndDestroy();
    await until(() => heldElements(store) === 0);
    expect([await keysLeft(), store.returnedElements]).toEqual(['1', 1]);
  },
);
