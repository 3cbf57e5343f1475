/**
 * Every node answers as a Sentinel that watches this cluster under any name (ADR 0023).
 *
 * Only MASTERS needs care. Some clients need its answer, and others must not get it (`PROGRAMS.asksForMasters`).
 */

import { encodeUtf8 } from '../../../../base/text.ts';
import { SINCE } from '../../../capabilities.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { error, literal, OK, type Reply, SYNTAX_ERROR } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY, translated } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { PROGRAMS } from '../../../programs.ts';
import {
  type Answers,
  asking,
  type FailoverAnswer,
  type Place,
  silent,
  type Topology,
} from '../directory.ts';
import { ADMIN, type Answer, inOrder, OF_SENTINEL, refuse, unknownCommand } from '../local.ts';
import type { Call, RespState } from '../state.ts';

type Fields = Readonly<Record<string, string | number>>;
type Mastered = Topology & { readonly master: Place };

const USUAL_NAME = 'mymaster';
const NO_LEADER = { code: 'NO_LEADER', text: null } as const;

function writeFields(out: RespWriter, fields: Fields): void {
  out.fields(Object.entries(fields).map(([name, value]) => [name, `${value}`]));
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

const replicaFields = (place: Place, { master }: Mastered): Fields => ({
  ...fieldsOf(`${place.host}:${place.port}`, place, 'slave'),
  'role-reported': 'slave',
  'master-link-status': place.isUp ? 'ok' : 'err',
  'master-host': master.host,
  'master-port': master.port,
  'slave-priority': 100,
  'slave-repl-offset': place.offset,
});

function serviceOf({ args, server }: Call): string {
  const name = args.text(2);
  server.directory.noteService(name);
  return name;
}

/** A client without a login learns neither the cluster's id, nor its term, nor how much it writes. */
function topologyFor({ server }: Call, { login }: RespState): Topology {
  const topology = server.directory.topology();
  if (login.user !== null) return topology;
  const { self, master, replicas } = topology;
  const bare = (place: Place): Place => {
    const name = place.id.toString(16).padStart(place.name.length, '0');
    return { ...place, name, offset: 0 };
  };
  return {
    self: bare(self),
    master: master && bare(master),
    replicas: replicas.map(bare),
    epoch: 0,
  };
}

/** A node without a master refuses, so that the client asks its next Sentinel. */
const describing =
  (write: (out: RespWriter, topology: Mastered, name: string) => void): Answer =>
  (call, state) => {
    const name = serviceOf(call);
    const { master, ...rest } = topologyFor(call, state);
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

const masters: Answer = (call, state) => {
  const { name, libraryName } = state;
  const { directory } = call.server;
  const listed = directory.named().sentinelNames.map((one) => latin1(encodeUtf8(one)));
  // Old versions of those libraries do not name themselves.
  const mayBeOld = name === '' && libraryName === '' && listed.length > 0;
  const needsAnswer = mayBeOld || PROGRAMS.asksForMasters.library.test(libraryName);
  if (!needsAnswer) return unknownCommand(call.args);
  const names = listed.length > 0 ? listed : [USUAL_NAME];
  for (const one of names) directory.noteService(one);
  const { master, ...rest } = topologyFor(call, state);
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

const myId: Answer = (call, state) => (out) => out.string(topologyFor(call, state).self.name);

const checkQuorum: Answer = ({ server: { directory } }) => {
  const { master, replicas } = directory.topology();
  const usable = `${[master, ...replicas].filter((place) => place?.isUp).length} usable Sentinels.`;
  return master !== null && directory.reachesQuorums()
    ? literal(`+OK ${usable} Quorum and failover authorization can be reached\r\n`)
    : error(`NOQUORUM ${usable} This node does not reach a majority of the voters. See kv status.`);
};

const FAILOVER_REPLIES: ReadonlyMap<unknown, Reply> = new Map<FailoverAnswer, Reply>([
  ['OK', OK],
  ['INPROG', error('INPROG Failover already in progress')],
  ['NOGOODSLAVE', error('NOGOODSLAVE No suitable replica to promote')],
]);

/** As with Sentinel, OK says that the failover starts. Every transfer is what Valkey calls coordinated. */
const failover: Answer = (call, { login }) => {
  const { args, server, accessControl } = call;
  if (args.count > 4 || (args.count === 4 && !args.is(3, 'COORDINATED'))) return SYNTAX_ERROR;
  serviceOf(call);
  const node = server.directory.topology().master?.id;
  if (node === undefined || server.level() === 0) return refuse(call, NO_LEADER);
  accessControl.report(login, 'change-requested', 'SENTINEL FAILOVER');
  const reply = (answers: Answers): Reply =>
    FAILOVER_REPLIES.get(answers.get(node)) ?? silent(node);
  return inOrder(call, asking({ kind: 'FAILOVER', node, text: '' }, reply));
};

// biome-ignore format: a table
export const SENTINEL_COMMANDS = [
  ...translated<Answer>('server', SINCE.discovery, [
    ['SENTINEL|GET-MASTER-ADDR-BY-NAME name', 3, LOCAL, NO_KEY, address,
      'Returns the address of a healthy node, usually the leader', OF_SENTINEL],
    ['SENTINEL|MASTER name', 3, LOCAL, NO_KEY, master, 'Describes a healthy node, usually the leader, as the master', OF_SENTINEL],
    ['SENTINEL|MASTERS', 2, LOCAL, NO_KEY, masters,
      'Describes the master once for each name in the setting sentinel-names', OF_SENTINEL],
    ['SENTINEL|REPLICAS name', 3, LOCAL, NO_KEY, replicas,
      'Describes the nodes other than the master as its replicas', OF_SENTINEL],
    ['SENTINEL|SLAVES name', 3, LOCAL, NO_KEY, replicas, 'The same as SENTINEL REPLICAS', OF_SENTINEL],
    ['SENTINEL|SENTINELS name', 3, LOCAL, NO_KEY, sentinels,
      'Describes all nodes but this one as Sentinels', OF_SENTINEL],
    ['SENTINEL|MYID', 2, LOCAL, NO_KEY, myId, "Returns this node's id as a Sentinel", OF_SENTINEL],
  ]),
  ...translated<Answer>('server', SINCE.sentinelControl, [
    ['SENTINEL|CKQUORUM name', 3, LOCAL, NO_KEY, checkQuorum,
      'Says whether this node reaches a quorum of every group', OF_SENTINEL],
    ['SENTINEL|FAILOVER name [COORDINATED]', -3, LOCAL | ADMIN, NO_KEY, failover,
      'Makes the leader transfer its leadership to another node', { passesPause: true }],
  ]),
];
