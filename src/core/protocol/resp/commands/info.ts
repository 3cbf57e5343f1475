/** INFO. Figures that we do not have are left out. */

import { FEATURE_LEVEL_MAX, SINCE } from '../../../capabilities.ts';
import type { Capacity, RoomLimit } from '../../../capacity.ts';
import { Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import type { Reply } from '../../../commands/replies.ts';
import type { Rows } from '../../../commands/result-reader.ts';
import { READS, SPANS_KEYS } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { redisVersionAt } from '../../../features/settings/public.ts';
import { DATABASES } from '../../../types.ts';
import type { Counts } from '../activity/counts.ts';
import { ALL_NODES, type Answers, asking, NO_ANSWERS } from '../directory.ts';
import { type Answer, inOrder } from '../local.ts';
import { TOPIC } from '../pubsub.ts';
import type { DatabaseStatus, DataSizes, ProcessFacts, Server, ServerStatus } from '../server.ts';
import type { Call } from '../state.ts';
import { MODULE_LINES } from './modules.ts';
import { replicationFields } from './role.ts';

type Fields = Readonly<Record<string, string | number>>;

const mebibytes = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(2)}M`;
const seconds = (micros: number): string => (micros / 1_000_000).toFixed(6);

/** By section. */
function processFields(facts: ProcessFacts | null): Readonly<Record<string, Fields>> {
  if (facts === null) return {};
  const { residentBytes, systemMemoryBytes } = facts;
  return {
    Server: {
      os: facts.system,
      process_id: facts.id,
      run_id: facts.runId,
      tcp_port: facts.port,
      apex_http_port: facts.httpPort,
    },
    Memory: {
      used_memory_rss: residentBytes,
      used_memory_rss_human: mebibytes(residentBytes),
      total_system_memory: systemMemoryBytes,
      total_system_memory_human: mebibytes(systemMemoryBytes),
    },
    Persistence: {
      apex_aio: facts.aio,
      apex_syncs_by_thread: facts.syncs.thread,
      apex_syncs_by_aio: facts.syncs.aio,
      apex_syncs_in_turn: facts.syncs.turn,
    },
    CPU: { used_cpu_sys: seconds(facts.systemMicros), used_cpu_user: seconds(facts.userMicros) },
  };
}

function capacityFields(capacity: Capacity | null): Fields {
  if (capacity === null) return {};
  const limits = capacity.limits.map(({ name, usedBytes, limitBytes }) => [
    `apex_limit_${name}`,
    `used=${usedBytes},limit=${limitBytes}`,
  ]);
  return {
    apex_store_memory: capacity.memoryBytes,
    apex_store_memory_budget: capacity.budgetBytes,
    apex_cold_values: capacity.coldValues,
    apex_cold_bytes: capacity.coldBytes,
    apex_cold_reads: capacity.coldReads,
    apex_cold_blocking_reads: capacity.blockingReads,
    apex_value_file_bytes: capacity.fileBytes,
    apex_value_files_damaged: capacity.damagedFiles,
    apex_values_lost: capacity.lostValues,
    apex_cache_bytes: capacity.cacheBytes,
    apex_cache_limit: capacity.cacheLimitBytes,
    apex_first_limit: capacity.limits[0]?.name ?? 'unknown',
    ...Object.fromEntries(limits),
  };
}

type MemberLevels = ReturnType<ServerStatus['memberLevels']>;

/** A follower does not know the other followers' levels. It then says -1, because 0 could be wrong. */
export function releasesDiffer(levels: MemberLevels): 1 | 0 | -1 {
  if (levels.some(([, known]) => known !== null && known !== FEATURE_LEVEL_MAX)) return 1;
  return levels.length > 0 && levels.every(([, known]) => known !== null) ? 0 : -1;
}

export const releaseFields = (levels: MemberLevels): Fields => ({
  apex_member_levels: levels.map(([id, known]) => `node${id}=${known ?? 'unknown'}`).join(','),
  apex_releases_differ: releasesDiffer(levels),
});

/** A section has fields, or whole lines. Only the wanted ones are computed. */
function sectionsOf(
  { server, activity }: Call,
  status: ServerStatus,
  { storeBytes, peakBytes, groupBytes, databases }: DataSizes,
): Readonly<Record<string, () => Fields | string[]>> {
  const { counts, pause } = activity;
  const { clusterMode, maxmemory, maxmemoryPolicy } = server.directory.named();
  const level = certainLevel(server);
  const incomplete = status.incompleteness();
  const isCluster = clusterMode === 'on';
  const { Server, Memory, Persistence, CPU } = processFields(status.process());
  return {
    Server: () => ({
      redis_version: redisVersionAt(level || FEATURE_LEVEL_MAX),
      redis_mode: isCluster ? 'cluster' : 'standalone',
      arch_bits: 64,
      ...Server,
      server_time_usec: status.wallMs * 1000,
      uptime_in_seconds: Math.floor(status.uptimeMs / 1000),
      uptime_in_days: Math.floor(status.uptimeMs / 86_400_000),
      apex_server: status.server,
      apex_cluster: status.cluster,
      apex_node: status.nodeId,
      apex_leader: status.leaderId,
      apex_feature_level: level,
      ...releaseFields(status.memberLevels()),
      apex_users_revision: status.usersRevision,
      apex_revocations_revision: status.revocationsRevision,
      apex_peers_protected: Number(status.arePeersProtected()),
    }),
    Clients: () => ({
      connected_clients: status.connections,
      maxclients: status.connectionsMax,
      blocked_clients: status.blockedClients,
      redeliver_held: status.heldElements,
      tracking_clients: status.trackingClients,
      paused_reason: pause.mode === null ? 'none' : 'client_pause',
      paused_actions: pause.mode?.toLowerCase() ?? 'none',
      paused_timeout_milliseconds: Math.max(0, Math.ceil(pause.until - status.uptimeMs)),
    }),
    Memory: () => ({
      used_memory: storeBytes,
      used_memory_human: mebibytes(storeBytes),
      used_memory_peak: peakBytes,
      used_memory_peak_human: mebibytes(peakBytes),
      ...Memory,
      maxmemory,
      maxmemory_human: maxmemory === 0 ? '0B' : mebibytes(maxmemory),
      maxmemory_policy: maxmemoryPolicy,
      apex_quota: status.quotaBytes,
      apex_data_groups: status.dataGroups,
      apex_largest_group: Math.max(0, ...groupBytes),
      ...(status.dataGroups > 1 && { apex_group_bytes: groupBytes.join() }),
      ...capacityFields(status.capacity()),
    }),
    Persistence: () => ({
      loading: Number(status.isLoading),
      aof_enabled: 1,
      ...Persistence,
      ...(incomplete !== null && { apex_incomplete: incomplete }),
      ...status.holdings(),
    }),
    Stats: () => statsOf(status, counts),
    Replication: () => replicationFields(server),
    ...(CPU === undefined ? {} : { CPU: () => CPU }),
    Modules: () => MODULE_LINES,
    Commandstats: () => commandsOf(counts),
    Errorstats: () =>
      Object.fromEntries(
        [...counts.errors].sort().map(([word, count]) => [`errorstat_${word}`, `count=${count}`]),
      ),
    Cluster: () => ({ cluster_enabled: Number(isCluster) }),
    // It is for the tools that fill a cluster, so only its own name asks for it.
    Room: () => ({ apex_room: JSON.stringify(status.room()) }),
    Keyspace: () => keyspaceOf(databases),
  };
}

/** The node's own counters, which CONFIG RESETSTAT must not change. */
export const totalsOf = (status: ServerStatus): Readonly<Record<string, number>> => ({
  rejected_connections: status.connectionsRefused,
  expired_keys: status.expiredKeys,
  evicted_keys: status.evictedKeys,
  redeliver_returned: status.returnedElements,
  redeliver_dropped: status.droppedElements,
  evicted_clients: status.connectionsEvicted,
  client_output_buffer_limit_disconnections: status.slowReadersClosed,
});

function statsOf(status: ServerStatus, counts: Counts): Fields {
  // A replica that is loaded from a snapshot counts its expired keys from 0 again.
  const sinceReset = Object.entries(totalsOf(status)).map(([name, total]) => [
    name,
    Math.max(0, total - (counts.atReset[name] ?? 0)),
  ]);
  const { rates } = counts;
  return {
    total_connections_received: counts.connections,
    total_commands_processed: counts.calls,
    instantaneous_ops_per_sec: Math.round(rates.perSecond('calls')),
    total_net_input_bytes: counts.bytesIn,
    total_net_output_bytes: counts.bytesOut,
    instantaneous_input_kbps: (rates.perSecond('bytesIn') / 1024).toFixed(2),
    instantaneous_output_kbps: (rates.perSecond('bytesOut') / 1024).toFixed(2),
    ...Object.fromEntries(sinceReset),
    keyspace_hits: counts.hits,
    keyspace_misses: counts.misses,
    pubsub_channels: status.topics[TOPIC.CHANNEL]!,
    pubsub_patterns: status.topics[TOPIC.PATTERN]!,
    pubsubshard_channels: status.topics[TOPIC.SHARD]!,
    tracking_total_keys: status.trackedKeys,
    total_error_replies: counts.errorReplies,
  };
}

function commandsOf({ commands }: Counts): Fields {
  const fields: Record<string, string> = {};
  for (const { name, calls, micros, rejected, failed } of commands) {
    if (name === '' || calls + rejected === 0) continue;
    const mean = (calls === 0 ? 0 : micros / calls).toFixed(2);
    fields[`cmdstat_${name}`] =
      `calls=${calls},usec=${Math.round(micros)},usec_per_call=${mean},` +
      `rejected_calls=${rejected},failed_calls=${failed}`;
  }
  return fields;
}

function keyspaceOf(databases: readonly DatabaseStatus[]): Fields {
  const fields: Record<string, string> = {};
  for (const [database, { keys, expiringKeys }] of databases.entries()) {
    const expires = Math.min(keys, expiringKeys);
    if (keys > 0) fields[`db${database}`] = `keys=${keys},expires=${expires},avg_ttl=0`;
  }
  return fields;
}

/** Returns 0 while the node is not sure of the level. It then offers the commands of all levels. */
function certainLevel(server: Server): number {
  const level = server.level();
  return level === server.offeredLevel() ? level : 0;
}

const DBSIZE = Arguments.of([latin1Bytes('DBSIZE')]);

/** Asks the store for the number of keys. Returns how to read that of each database in turn. */
function countKeys({ list }: Call): (rows: Rows) => number {
  for (let at = 0; at < DATABASES; at++) list.add(DBSIZE, READS | SPANS_KEYS, at, false);
  return (rows) => rows.nextInteger();
}

/** Adds the limits that differ between nodes. A member that does not answer limits nobody, as in a write. */
function roomOfAll(own: ServerStatus, answers: Answers): RoomLimit[] | null {
  const others: RoomLimit[] = [...answers.values()].flatMap((text) => JSON.parse(text ?? '[]'));
  const isOfNode = ({ name }: RoomLimit): boolean => name !== 'quota' && name !== 'maxmemory';
  return own.room()?.concat(others.filter(isOfNode)) ?? null;
}

/** It writes each piece by itself, because V8 joins strings more slowly than the writer copies them. */
function writeSection(out: RespWriter, title: string, fields: Fields | string[]): void {
  out.raw(`# ${title}\r\n`);
  if (Array.isArray(fields)) for (const line of fields) out.raw(line);
  else {
    for (const name in fields) {
      out.raw(name);
      out.raw(':');
      out.raw(`${fields[name]}`);
      out.raw('\r\n');
    }
  }
}

/** Clients send INFO to connect, so it needs no leader. Only `INFO keyspace` asks the store. */
export const info: Answer = (call) => {
  const { args, server, activity } = call;
  const wanted = new Set<string>();
  for (let word = 1; word < args.count; word++) wanted.add(args.quoted(word).toLowerCase());
  const wantsAll = wanted.has('all') || wanted.has('everything');
  const wantsDefault = args.count === 1 || wanted.has('default');
  const count = wanted.has('keyspace') && call.mayAskStore ? countKeys(call) : null;
  const replyWith =
    (answers: Answers): Reply =>
    (out, rows) => {
      activity.clients.updateCounts();
      const own = server.status();
      const status = answers.size === 0 ? own : { ...own, room: () => roomOfAll(own, answers) };
      let sizes = status.sizes();
      if (count !== null) {
        const databases = sizes.databases.map((own) => ({ ...own, keys: count(rows) }));
        sizes = { ...sizes, databases };
      }
      const { mark } = out;
      for (const [title, read] of Object.entries(sectionsOf(call, status, sizes))) {
        const isDefault = wantsDefault && title !== 'Commandstats';
        const isIncluded = (wantsAll || isDefault) && title !== 'Room';
        if (!isIncluded && !wanted.has(title.toLowerCase())) continue;
        if (out.mark > mark) out.raw('\r\n');
        writeSection(out, title, read());
      }
      out.endBulk(mark, true);
    };
  if (wanted.has('room') && count === null && server.level() >= SINCE.askingForRoom)
    return inOrder(call, asking({ kind: 'ROOM', node: ALL_NODES, text: '' }, replyWith));
  const reply = replyWith(NO_ANSWERS);
  // Counting keys fills the connection's open work already, and a blocking request that fails breaks a WATCH.
  return count === null ? inOrder(call, reply) : reply;
};
