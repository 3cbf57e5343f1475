/** Over TLS, a user reads its prefix directly, and nothing else. A revoked right ends that. */
import { REPLY, REQUEST } from '../../../src/core/protocol/wire.ts';
import { until } from '../harness/cluster.ts';
import { demand } from '../harness/verdict.ts';
import { type Clusters, type Node, turnReads } from './nodes.ts';
import {
  command,
  field,
  frame,
  getFrame,
  PATIENCE_MS,
  type Protocol,
  shown,
  Wire,
} from './wire.ts';

const SECRET = 'the secret';
const GRANT = ['ACL', 'SETUSER', 'shop', 'reset', 'on', 'nopass', '~shop:*', '+@read'];
const REVOCATIONS = [
  ['ACL', 'SETUSER', 'shop', 'resetkeys', '~other:*'],
  ['ACL', 'SETUSER', 'shop', '-@read'],
  ['ACL', 'SETUSER', 'shop', '-get'],
  ['ACL', 'SETUSER', 'shop', 'off'],
  ['ACL', 'DELUSER', 'shop'],
];

const readOf = (protocol: Protocol, key: string): string =>
  protocol === 'resp' ? command('GET', key) : getFrame(key);
const isRefusal = (reply: string): boolean =>
  /^-(NOPERM|NOAUTH)/.test(reply) || reply.charCodeAt(4) === REPLY.ERROR;

export async function rights(clusters: Clusters): Promise<string> {
  const nodes = await clusters.readers();
  for (const node of nodes) {
    await node.call('MSET', 'shop:1', SECRET, 'shop', SECRET, 'bank:1', SECRET);
    for (const protocol of ['resp', 'frames'] as const) {
      for (const revocation of REVOCATIONS) await loseRight(node, protocol, revocation);
      await readForeignKeys(node, protocol);
    }
  }
  return `${REVOCATIONS.length} kinds of revocation in both protocols, at ${nodes.length} nodes`;
}

async function logIn(node: Node, protocol: Protocol): Promise<Wire> {
  const wire = await Wire.open(node, protocol, true);
  const native = frame(REQUEST.AUTH, 0, 0, field('shop') + field('any'));
  await wire.one(protocol === 'resp' ? command('AUTH', 'shop', 'any') : native);
  return wire;
}

/** A follower may apply a change after the leader has answered it. */
async function changeUsers(node: Node, words: readonly string[]): Promise<void> {
  const revision = async () =>
    /apex_users_revision:\d+/.exec(await node.call('INFO', 'server'))![0];
  const before = await revision();
  await node.call(...words);
  await until('the users change', PATIENCE_MS, async () => (await revision()) !== before);
}

function expectRefusal(node: Node, reply: string, when: string): void {
  demand(isRefusal(reply) && !reply.includes(SECRET), `${node.name}, ${when}: ${shown(reply)}`);
}

async function readForeignKeys(node: Node, protocol: Protocol): Promise<void> {
  await changeUsers(node, GRANT);
  const wire = await logIn(node, protocol);
  const mixed = protocol === 'resp' ? [command('MGET', 'shop:1', 'bank:1')] : [];
  for (const request of [...mixed, readOf(protocol, 'shop')]) {
    // A node may end a loan at any time. Then the reader never sees the request.
    await until(`${node.name} counts an unusual read`, PATIENCE_MS, async () => {
      await node.lend(wire, readOf(protocol, 'shop:1'));
      const ask = async () => expectRefusal(node, await wire.one(request), 'a foreign key');
      return (await node.growth(turnReads('unusual'), ask)) === 1;
    });
  }
  wire.close();
  await changeUsers(node, ['ACL', 'DELUSER', 'shop']);
}

async function loseRight(node: Node, protocol: Protocol, revocation: string[]): Promise<void> {
  await changeUsers(node, GRANT);
  const read = readOf(protocol, 'shop:1');
  const [busy, idle] = [await logIn(node, protocol), await logIn(node, protocol)];
  for (const wire of [busy, idle]) {
    const reply = await node.lend(wire, read);
    demand(reply.includes(SECRET), `${node.name} answers an allowed read with ${shown(reply)}`);
  }
  let isRevoked = false;
  const revoke = async (): Promise<void> => {
    await changeUsers(node, revocation);
    isRevoked = true;
  };
  const readOn = async (): Promise<void> => {
    while (!isRevoked) await busy.ask(Array(8).fill(read));
  };
  await Promise.all([revoke(), readOn()]);
  for (const wire of [busy, idle]) {
    // The second would be direct if the refusal had lent the connection again.
    for (let n = 0; n < 2; n++) expectRefusal(node, await wire.one(read), revocation.join(' '));
    wire.close();
  }
}
