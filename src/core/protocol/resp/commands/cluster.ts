/**
 * With the setting cluster-mode, the cluster looks like a Redis Cluster of one shard (ADR 0023). So a
 * client that asks every master sees each key once. Any node serves any key, and none says MOVED.
 */

import { SINCE } from '../../../capabilities.ts';
import { error, literal, OK, type Reply, refusal } from '../../../commands/replies.ts';
import { CONNECTION, LOCAL, NO_KEY, translated } from '../../../commands/row.ts';
import { SLOTS, slotOf } from '../../../commands/slot.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { KEY_BYTES_MAX } from '../../../types.ts';
import type { Place, Topology } from '../directory.ts';
import { type Answer, inOrder, refuse } from '../local.ts';
import type { Server } from '../server.ts';

/** Clients that can do both compare this text. */
export const NO_CLUSTER: Reply = error('ERR This instance has cluster support disabled');

export const isClusterMode = ({ directory }: Server): boolean =>
  directory.named().clusterMode === 'on';

const inClusterMode =
  (answer: Answer): Answer =>
  (call, state) =>
    isClusterMode(call.server) ? answer(call, state) : NO_CLUSTER;

/** A node without a master refuses, so that the client asks another. */
const describing = (write: (out: RespWriter, topology: Topology, master: Place) => void): Answer =>
  inClusterMode((call) => {
    const topology = call.server.directory.topology();
    const { master } = topology;
    if (master === null) return refuse(call, { code: 'NO_LEADER', text: null });
    return inOrder(call, (out) => write(out, topology, master));
  });

const slots = describing((out, { replicas }, master) => {
  const places = [master, ...replicas.filter(({ isUp }) => isUp)];
  out.array(1);
  out.array(2 + places.length);
  out.integer(0);
  out.integer(SLOTS - 1);
  for (const { host, port, name } of places) {
    out.array(4);
    out.string(host);
    out.integer(port);
    out.string(name);
    out.map(0);
  }
});

const shards = describing((out, { replicas }, master) => {
  out.array(1);
  out.map(2);
  out.string('slots');
  out.array(2);
  out.integer(0);
  out.integer(SLOTS - 1);
  out.string('nodes');
  out.array(1 + replicas.length);
  for (const place of [master, ...replicas]) {
    const fields = Object.entries({
      id: place.name,
      port: place.port,
      ip: place.host,
      endpoint: place.host,
      role: place === master ? 'master' : 'replica',
      'replication-offset': place.offset,
      health: place.isUp ? 'online' : 'fail',
    });
    out.fields(fields);
  }
});

function lineOf(place: Place, { self, epoch }: Topology, master: Place): string {
  const { id, name, host, port } = place;
  const flags = `${id === self.id ? 'myself,' : ''}${place === master ? 'master' : 'slave'}`;
  const [follows, range] = place === master ? ['-', ` 0-${SLOTS - 1}`] : [master.name, ''];
  return `${name} ${host}:${port}@${port} ${flags} ${follows} 0 0 ${epoch} connected${range}`;
}

/** A node that is down is left out, because some clients keep their commands for a listed one until they time out. */
const nodes = describing((out, topology, master) => {
  const places = [master, ...topology.replicas.filter(({ isUp }) => isUp)];
  out.verbatim(places.map((place) => `${lineOf(place, topology, master)}\n`).join(''));
});

const replicasOf: Answer = (call, state) => {
  const wanted = call.args.quoted(2);
  return describing((out, topology, master) => {
    if (topology.replicas.some(({ name }) => name === wanted))
      return out.error('ERR The specified node is not a master');
    if (master.name !== wanted) return out.error(`ERR Unknown node ${wanted}`);
    const places = topology.replicas.filter(({ isUp }) => isUp);
    out.array(places.length);
    for (const place of places) out.string(lineOf(place, topology, master));
  })(call, state);
};

const info = inClusterMode(({ server }) => (out) => {
  const { master, replicas, epoch } = server.directory.topology();
  const served = master === null ? 0 : SLOTS;
  const fields = Object.entries({
    state: master === null ? 'fail' : 'ok',
    slots_assigned: SLOTS,
    slots_ok: served,
    slots_pfail: 0,
    slots_fail: SLOTS - served,
    known_nodes: replicas.length + Number(master !== null),
    size: 1,
    current_epoch: epoch,
    my_epoch: epoch,
  });
  out.verbatim(fields.map(([name, value]) => `cluster_${name}:${value}\r\n`).join(''));
});

const keySlot = inClusterMode(({ args }) =>
  args.bytes[2]! > KEY_BYTES_MAX
    ? refusal('KEY_TOO_LARGE')
    : literal(`:${slotOf(args.view(2))}\r\n`),
);
const myId = inClusterMode(
  ({ server }) =>
    (out) =>
      out.string(server.directory.topology().self.name),
);

const accepted = inClusterMode(() => OK);

// biome-ignore format: a table
export const CLUSTER_COMMANDS = [
  ...translated<Answer>('server', SINCE.discovery, [
    ['CLUSTER|SLOTS', 2, LOCAL, NO_KEY, slots, 'Reports one node as the master of all slots, and the others as its replicas'],
    ['CLUSTER|SHARDS', 2, LOCAL, NO_KEY, shards, 'Describes the cluster as one shard that has all slots'],
    ['CLUSTER|NODES', 2, LOCAL, NO_KEY, nodes, 'Describes each live node on one line, as a master or a replica'],
    ['CLUSTER|INFO', 2, LOCAL, NO_KEY, info, 'Says whether this node knows a master'],
    ['CLUSTER|KEYSLOT name', 3, LOCAL, NO_KEY, keySlot, 'Returns the slot that a key has in Redis'],
    ['CLUSTER|MYID', 2, LOCAL, NO_KEY, myId, "Returns this node's id in the format of Redis Cluster"],
  ]),
  ...translated<Answer>('server', SINCE.sentinelControl, [
    ['CLUSTER|REPLICAS node', 3, LOCAL, NO_KEY, replicasOf, "Describes the master's live replicas in the format of CLUSTER NODES"],
    ['CLUSTER|SLAVES node', 3, LOCAL, NO_KEY, replicasOf, 'The same as CLUSTER REPLICAS'],
  ]),
  ...translated<Answer>('connection', SINCE.discovery, [
    ['READONLY', 1, CONNECTION, NO_KEY, accepted, 'Is accepted in cluster mode. Every node serves reads without it'],
    ['READWRITE', 1, CONNECTION, NO_KEY, accepted, 'Is accepted in cluster mode. Every node serves writes without it'],
  ]),
];
