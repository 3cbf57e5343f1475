/**
 * Many clients begin TLS with the leader of three nodes at the same moment.
 *
 * Every client shows a certificate, and must get an answer to its PING.
 */
import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import type { Address } from '../../../src/client/address.ts';
import type { TestFiles } from '../../../src/runtime/testing/certificates.ts';
import { demand } from '../harness/verdict.ts';
import { ask, atSteadyLeader, onEachNet, secondsSince } from './crowd.ts';

/** All connections stay open until the last one is answered. */
async function connectAll(address: Address, files: TestFiles, count: number): Promise<string> {
  const since = performance.now();
  const [cert, key, ca] = [files.cert, files.key, files.ca].map((file) => readFileSync(file));
  const secureContext = tls.createSecureContext({ cert, key, ca });
  const sockets = Array.from({ length: count }, () => tls.connect({ ...address, secureContext }));
  const answers = await Promise.all(sockets.map((socket) => ask(socket, 'PING\r\n')));
  for (const socket of sockets) socket.destroy();
  const wrong = answers.filter((answer) => answer !== '+PONG');
  demand(wrong.length === 0, `${wrong.length} of ${count} clients failed; the first: ${wrong[0]}`);
  return `${count} handshakes in ${secondsSince(since)} s`;
}

onEachNet(
  'handshakes at the same moment cause no election',
  { count: 1000, tls: 'require' },
  async (cluster, count) => {
    // A node's certificate names no user, so its holder is an anonymous client.
    const files = await cluster.authority.node('*');
    return await atSteadyLeader(cluster, (leader) =>
      connectAll(cluster.address(leader), files, count),
    );
  },
);
