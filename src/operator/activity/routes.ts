/**
 * /api/v1/activity and /api/v1/cluster/activity: hot keys, commands, the slow log and clients.
 *
 * All but the hot keys come from what a node keeps anyway. Those are counted only for a while after
 * a request, unless eviction needs the counts too.
 */
import { encodeUtf8 } from '../../base/text.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import type { Activity } from '../../core/protocol/resp/activity/activity.ts';
import type { SlowEntry } from '../../core/protocol/resp/activity/slow-log.ts';
import type { ClientStatus } from '../../core/protocol/resp/server.ts';
import { hotKeys } from '../../node/cache/hot-keys.ts';
import type { HotKeysView } from '../../node/cache/view.ts';
import { json } from '../http/answer.ts';
import { encodeKey } from '../http/key-text.ts';
import type { Members } from '../http/members.ts';
import type { Route } from '../http/route.ts';
import type { ErrorBody } from '../status/types.ts';
import {
  ACTIVITY_MAX,
  type ClientRow,
  type ClusterActivity,
  type HotKeyRates,
  type NodeActivity,
  type SlowCommand,
} from './types.ts';

const OWN_PATH = '/api/v1/activity';
/** These keep an answer below what a node reads from a peer. */
const BYTES_MAX = { KEY: 200, NAME: 64, WORDS: 300 } as const;

const SILENT: ErrorBody = {
  code: 'UNAVAILABLE',
  detail: 'it does not answer, or runs an older version',
  remedy: 'Overview shows its state.',
};

export function activityRoutes(node: HotKeysView, members: Members): Route[] {
  const rule = {
    methods: ['GET'],
    needs: 'logs',
    subject: 'hot keys and clients',
    commands: ['client|list', 'slowlog|get'],
  } as const;
  const all = async () => json(200, await clusterActivity(node, members));
  return [
    { ...rule, path: OWN_PATH, answer: () => json(200, activityOf(node)) },
    { ...rule, path: '/api/v1/cluster/activity', answer: all },
  ];
}

async function clusterActivity(own: HotKeysView, members: Members): Promise<ClusterActivity> {
  const answers = members.all.map(async (member) => {
    const { node } = member;
    if (node === own.config.id) return activityOf(own);
    const answer = (await members.get(member, OWN_PATH)) as NodeActivity | null;
    return answer?.node === node ? answer : { node, error: SILENT };
  });
  const nodes = await Promise.all(answers);
  return { hotKeys: merged(nodes.flatMap((it) => ('error' in it ? [] : it.hotKeys))), nodes };
}

/** One node runs a read, but every replica applies a write. */
function merged(keys: readonly HotKeyRates[]): HotKeyRates[] {
  return [...Map.groupBy(keys, ({ db, key }) => `${db} ${key}`).values()]
    .map((rates) => ({
      ...rates[0]!,
      reads: rates.reduce((sum, { reads }) => sum + reads, 0),
      writes: Math.max(...rates.map(({ writes }) => writes)),
    }))
    .sort((left, right) => right.reads + right.writes - left.reads - left.writes)
    .slice(0, ACTIVITY_MAX.HOT_KEYS);
}

function activityOf(node: HotKeysView): NodeActivity {
  const { activity } = node.connections.out.call;
  const { counts, slowLog, clients } = activity;
  clients.updateCounts();
  const used = counts.commands.filter(({ name, calls, rejected }) => name && calls + rejected > 0);
  const connected = clients.list().sort((left, right) => left.idleMs - right.idleMs);
  return {
    node: node.config.id,
    uptimeMs: Math.floor(performance.now()),
    hotKeys: hotKeys(node, ACTIVITY_MAX.HOT_KEYS).map((hot) => ({
      db: hot.database,
      key: encodeKey(hot.key.subarray(0, BYTES_MAX.KEY)),
      isCut: hot.key.length > BYTES_MAX.KEY,
      reads: hot.readsPerSecond,
      writes: hot.writesPerSecond,
    })),
    commands: used.map(({ name, calls, micros, rejected, failed }) => {
      return { name, calls, micros: Math.round(micros), errors: rejected + failed };
    }),
    slowMicros: slowLog.thresholdMicros,
    slow: slowLog.entries.slice(-ACTIVITY_MAX.SLOW).reverse().map(slowCommandOf),
    connections: connected.length,
    clients: connected.slice(0, ACTIVITY_MAX.CLIENTS).map((it) => clientRowOf(it, activity)),
  };
}

const nameOf = (text: string): string => encodeKey(encodeUtf8(text).subarray(0, BYTES_MAX.NAME));

function slowCommandOf({
  id,
  wallMs,
  micros,
  trace,
  address,
  name,
  stage,
}: SlowEntry): SlowCommand {
  const all = trace.excerpt.words();
  let bytes = 0;
  const kept = all.filter((word) => {
    bytes += word.length;
    return bytes <= BYTES_MAX.WORDS;
  });
  const words = kept.map((word) => encodeKey(latin1Bytes(word)));
  const isCut = kept.length < all.length;
  return { id, time: wallMs, micros, words, isCut, address, name: nameOf(name), stage };
}

function clientRowOf(client: ClientStatus, { counts, clients }: Activity): ClientRow {
  const { id, address, user, resp, etcd, requests, unsentBytes } = client;
  return {
    id: clients.idOffset + id,
    address,
    name: nameOf(resp?.name ?? ''),
    library: nameOf(resp?.libraryName ?? etcd?.protocol ?? ''),
    user,
    db: client.database,
    ageMs: Math.floor(client.ageMs),
    idleMs: Math.floor(client.idleMs),
    command: etcd?.method ?? counts.commands[client.lastCommand]!.name,
    requests,
    unsentBytes,
  };
}
