/** A TCP balancer, as the manual advises for workers: each connection goes to the next node that accepts it. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { Address } from '../../../src/client/address.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';

export async function startBalancer(fixture: Fixture, cluster: Cluster): Promise<Address> {
  const nodes = cluster.ids.map((id) => cluster.address(id));
  const clients = new Set<Socket>();
  let turn = 0;
  const forward = (client: Socket, triesLeft: number, at: number): void => {
    const { host, port } = nodes[at % nodes.length]!;
    const node = connect({ host, port, noDelay: true });
    const tryNext = () =>
      triesLeft > 1 ? forward(client, triesLeft - 1, at + 1) : client.destroy();
    node.once('error', tryNext).once('connect', () => {
      node.off('error', tryNext).on('error', () => client.destroy());
      client.on('close', () => node.end());
      client.pipe(node).pipe(client);
    });
  };
  const server = createServer({ noDelay: true }, (client) => {
    clients.add(client);
    client.on('error', () => {}).on('close', () => clients.delete(client));
    forward(client, nodes.length, turn++);
  });
  const address = { ...nodes[0]!, port: await fixture.port() };
  await once(server.listen(address.port, address.host), 'listening');
  fixture.defer(() => {
    server.close();
    for (const client of clients) client.destroy();
  });
  return address;
}
