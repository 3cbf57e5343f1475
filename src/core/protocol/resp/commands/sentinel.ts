/**
 * Every node answers as a Sentinel that watches this cluster under any name (ADR 0069).
 *
 * Only MASTERS needs care. redis-py finds its master with nothing else, while StackExchange.Redis and
 * RedisInsight take a server that answers it for a Sentinel without keys. Both name their connections.
 */

import { encodeUtf8 } from '../../../../base/text.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { LOCAL, NO_KEY, translated } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { LEVEL_5 } from '../../../settings.ts';
import type { Place, Topology } from '../directory.ts';
import { type Answer, inOrder, refuse, unknownCommand } from '../local.ts';
import type { Call } from '../state.ts';

type Fields = Readonly<Record<string, string | number>>;
type Mastered = Topology & { readonly master: Place };

const USUAL_NAME = 'mymaster';
const NO_LEADER = { code: 'NO_LEADER', text: null } as const;

function writeFields(out: RespWriter, fields: Fields): void {
  out.map(Object.keys(fields).length);
  for (const [name, value] of Object.entries(fields)) {
    out.string(name);
    out.string(`${value}`);
  }
}

function writeList(out: RespWriter, list: readonly Fields[]): void {
  out.array(list.length);
  for (const fields of list) writeFields(out, fields);
}

const fieldsOf = (name: string, place: Place, role: string): Fields => ({
  name,
  ip: place.host,
  port: place.port,
  runid: place.name,
  flags: place.isUp ? role : `s_down,${role},disconnected`,
});

const quorumOf = ({ replicas }: Topology): number => Math.floor((replicas.length + 1) / 2) + 1;

const masterFields = (name: string, topology: Mastered): Fields => ({
  ...fieldsOf(name, topology.master, 'master'),
  'role-reported': 'master',
  'config-epoch': topology.epoch,
  'num-slaves': topology.replicas.length,
  'num-other-sentinels': topology.replicas.length,
  quorum: quorumOf(topology),
});

const replicaFields = (place: Place, { master, offset }: Mastered): Fields => ({
  ...fieldsOf(`${place.host}:${place.port}`, place, 'slave'),
  'role-reported': 'slave',
  'master-link-status': place.isUp ? 'ok' : 'err',
  'master-host': master.host,
  'master-port': master.port,
  'slave-priority': 100,
  'slave-repl-offset': offset,
});

function serviceOf({ args, server }: Call): string {
  const name = args.text(2);
  server.directory.noteService(name);
  return name;
}

/** A node without a master refuses, so that the client asks its next Sentinel. */
const describing =
  (write: (out: RespWriter, topology: Mastered, name: string) => void): Answer =>
  (call) => {
    const name = serviceOf(call);
    const { master, ...rest } = call.server.directory.topology();
    if (master === null) return refuse(call, NO_LEADER);
    return inOrder(call, (out) => write(out, { ...rest, master }, name));
  };

const address: Answer = (call) => {
  serviceOf(call);
  return (out) => {
    const { master } = call.server.directory.topology();
    if (master === null) return out.nullArray();
    out.array(2);
    out.string(master.host);
    out.string(`${master.port}`);
  };
};

const masters: Answer = (call, { name, libraryName }) => {
  const { directory } = call.server;
  const listed = directory.named().sentinelNames.map((one) => latin1(encodeUtf8(one)));
  // Before version 5, redis-py does not say what it is.
  const mayBePython = name === '' && libraryName === '' && listed.length > 0;
  if (!mayBePython && !/^(redis|valkey)-py/.test(libraryName)) return unknownCommand(call.args);
  const names = listed.length > 0 ? listed : [USUAL_NAME];
  for (const one of names) directory.noteService(one);
  const { master, ...rest } = directory.topology();
  if (master === null) return refuse(call, NO_LEADER);
  const list = names.map((one) => masterFields(one, { ...rest, master }));
  return inOrder(call, (out) => writeList(out, list));
};

const master = describing((out, topology, name) => writeFields(out, masterFields(name, topology)));

const replicas = describing((out, topology) => {
  const list = topology.replicas.map((place) => replicaFields(place, topology));
  writeList(out, list);
});

const sentinels = describing((out, { self, master, replicas }) => {
  const others = [master, ...replicas].filter(({ id }) => id !== self.id);
  const list = others.map((place) => fieldsOf(place.name, place, 'sentinel'));
  writeList(out, list);
});

const myId: Answer =
  ({ server }) =>
  (out) =>
    out.string(server.directory.topology().self.name);

// biome-ignore format: a table
export const SENTINEL_COMMANDS = translated<Answer>('server', LEVEL_5, [
  ['SENTINEL|GET-MASTER-ADDR-BY-NAME name', 3, LOCAL, NO_KEY, address,
    'Returns the address of a healthy node, usually the leader'],
  ['SENTINEL|MASTER name', 3, LOCAL, NO_KEY, master, 'Describes that node as a master'],
  ['SENTINEL|MASTERS', 2, LOCAL, NO_KEY, masters, 'Describes it under each listed name, for redis-py'],
  ['SENTINEL|REPLICAS name', 3, LOCAL, NO_KEY, replicas, 'Describes the other nodes as replicas'],
  ['SENTINEL|SLAVES name', 3, LOCAL, NO_KEY, replicas, 'The same as SENTINEL REPLICAS'],
  ['SENTINEL|SENTINELS name', 3, LOCAL, NO_KEY, sentinels, 'Describes all nodes but this one as Sentinels'],
  ['SENTINEL|MYID', 2, LOCAL, NO_KEY, myId, "Returns this node's name"],
]);
