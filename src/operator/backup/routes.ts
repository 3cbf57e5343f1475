/**
 * /api/v1/backup: a group's position, its snapshot file and its log, for `kv backup`.
 *
 * A node never keeps its log for a reader. It keeps only the snapshot that it is sending, with its value files.
 */

import { randomUUID } from 'node:crypto';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type GroupId, logIndex } from '../../base/units.ts';
import { valueText } from '../../core/engine/cold/damage.ts';
import { storedBytes } from '../../core/engine/totals.ts';
import { incompletenessOf, keysByApiOf } from '../../core/features/follow/public.ts';
import { type Evidence, evidenceAt, verdictOn } from '../../core/lineage.ts';
import { isConfirmed } from '../../core/raft/lease.ts';
import { lastIndex, stampAt, termAt } from '../../core/raft/log.ts';
import { clusterTime } from '../../core/raft/time.ts';
import { findFile, fullFileOf, isSaving } from '../../core/snapshots/state.ts';
import type { FullFile } from '../../core/snapshots/work.ts';
import { roomLimitsOf } from '../../node/admin/room.ts';
import { type Group, isLeading } from '../../node/group.ts';
import { stretched } from '../../node/replicas/timeouts.ts';
import { stampOf } from '../../node/replication/log-clock.ts';
import { leaderOf, servingReplica } from '../../node/route.ts';
import { settingsOf } from '../../runtime/catalog.ts';
import type { BackupNotes } from '../audit/backups.ts';
import type { BackupFacts } from '../facts.ts';
import type { Sources } from '../host.ts';
import { mayBackUp } from '../http/access.ts';
import {
  type Answer,
  errorBody,
  json,
  malformed,
  refusal,
  STREAM_HEADERS,
  unavailable,
} from '../http/answer.ts';
import { type Caller, logAction } from '../http/callers.ts';
import type { Members } from '../http/members.ts';
import type { Exchange, Route } from '../http/route.ts';
import { Fetches } from './fetches.ts';
import { streamLog } from './log-stream.ts';
import {
  BACKUP_PATH,
  type BackupReader,
  type BackupSource,
  type PositionAnswer,
  STAMP_CHECKED_HEADER,
} from './types.ts';

/** For each group: snapshots and logs that are being sent, and positions that wait. */
const READERS_MAX = 8;
const READ_BYTES = 512 * 1024;
const POSITION_WITHIN_MS = 3000;
const LOOK_EVERY_MS = 5;
const PEER_POSITION_PATH = '/api/v1/peer/position';

type BackupSources = Sources<BackupFacts, 'directory' | 'log' | 'ask'>;

type Serve = (group: Group, exchange: Exchange, caller: Caller) => Promise<Answer | null>;

function numberIn({ query }: Exchange, name: string): number | null {
  const text = query.get(name) ?? '';
  return /^\d{1,16}$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : null;
}

const isBackup = ({ request }: Exchange): boolean =>
  request.headers['x-apex-kv'] !== ('standby' satisfies BackupReader);

/** Returns what this replica knows of its applied entry at `index`, or null if it has none yet. */
function evidenceIn({ raft, store }: Group, index: number): Evidence | null {
  const term = termAt(raft.log, logIndex(index));
  if (term === null) return evidenceAt(store, index, null);
  const stamp = index === raft.log.baseIndex ? raft.baseStamp : stampAt(raft.log, logIndex(index));
  // A replica that started with a damaged snapshot may not know the stamp of its base.
  const isKnown = stamp > 0 || index > raft.log.baseIndex || store.logTime === 0;
  const evidence = evidenceAt(store, index, isKnown ? { term, stamp } : null);
  return evidence && { ...evidence, term };
}

/** Reads a piece only when the last one has been taken. Throws if it is damaged, or may not be read. */
async function* piecesOf(full: FullFile, directory: string, mayRead: () => boolean) {
  for (let offset = 0; offset < full.header.fileBytes;) {
    const { file } = full.pieceAt(offset, READ_BYTES).source;
    // The handle outlasts a snapshot that replaces the file under its name.
    await using handle = await open(join(directory, file)).catch(() => null);
    while (offset < full.header.fileBytes) {
      const { source, make } = full.pieceAt(offset, READ_BYTES);
      if (source.file !== file) break;
      const into = Buffer.allocUnsafe(source.length);
      const read = await handle?.read(into, { position: source.offset }).catch(() => null);
      const bytes = make(into.subarray(0, read?.bytesRead ?? 0));
      if (bytes === null || !mayRead()) throw new Error('the snapshot breaks off');
      offset += bytes.length;
      yield bytes;
    }
  }
}

export class BackupRoutes {
  readonly #sources: BackupSources;
  readonly #readers = new Map<GroupId, number>();
  readonly #process = randomUUID();

  readonly #members: Members;
  readonly #notes: BackupNotes;
  readonly #fetches: Fetches;

  constructor(sources: BackupSources, members: Members, notes: BackupNotes) {
    this.#notes = notes;
    this.#sources = sources;
    this.#members = members;
    this.#fetches = new Fetches(sources.node, members);
  }

  routes(): Route[] {
    const ofGroup = (name: string, method: string, serve: Serve): Route => ({
      path: `${BACKUP_PATH}/${name}`,
      methods: [method],
      needs: 'backup',
      answer: (exchange, caller) => this.#inGroup(exchange, caller!, serve),
    });
    const position = ofGroup('position', 'GET', (group, it) =>
      this.#position(group, numberIn(it, 'entry')),
    );
    return [
      { path: BACKUP_PATH, methods: ['GET'], needs: 'backup', answer: () => this.#describe() },
      { ...position, answer: (it, caller) => this.#askLeader(it) ?? position.answer(it, caller) },
      { ...position, path: PEER_POSITION_PATH, needs: 'peer' },
      ofGroup('snapshot', 'POST', (...args) => this.#snapshot(...args)),
      ofGroup('log', 'GET', (...args) => this.#log(...args)),
      ...this.#fetches.routes(),
    ];
  }

  get #isServing(): boolean {
    const { phase, stopping, roster } = this.#sources.node;
    return phase === 'serving' && stopping === null && roster.standing === 'member';
  }

  #describe(): Answer {
    const { node } = this.#sources;
    const settings = settingsOf(node);
    const members = this.#members.peers.map(({ address }) => address);
    if (!this.#isServing || settings === null) {
      return json(503, { ...errorBody('UNAVAILABLE', 'this node does not serve'), members });
    }
    const replicas = Array.from({ length: settings.groupCount }, (_, id) => this.#replicaOf(id));
    return json(200, {
      cluster: settings.clusterId,
      node: node.config.id,
      process: this.#process,
      leads: replicas.map((group) => group !== null && isLeading(group)),
      holds: replicas.map((group) => group !== null),
      members,
      room: roomLimitsOf(node),
    } satisfies BackupSource);
  }

  /** Null: this node has none, or one that is being filled or dropped. */
  #replicaOf(id: number): Group | null {
    const route = this.#sources.node.routes[id];
    const group = route === undefined ? null : servingReplica(route);
    return this.#isServing && group?.rebuild === null ? group : null;
  }

  async #inGroup(exchange: Exchange, caller: Caller, serve: Serve): Promise<Answer | null> {
    const { node } = this.#sources;
    const id = numberIn(exchange, 'group') as GroupId | null;
    if (id === null) return malformed('the query needs a group');
    const group = this.#replicaOf(id);
    if (group === null) return unavailable(`this node does not serve group ${id}`);
    if (exchange.query.get('cluster') !== node.cluster) {
      return refusal(409, 'WRONG_CLUSTER', `this node belongs to cluster ${node.cluster}`);
    }
    return await this.#asReader(id, () => serve(group, exchange, caller));
  }

  async #asReader(id: GroupId, serve: () => Promise<Answer | null>): Promise<Answer | null> {
    const readers = this.#readers.get(id) ?? 0;
    if (readers >= READERS_MAX) {
      return refusal(503, 'OVERLOADED', `this node already serves ${READERS_MAX} backups`);
    }
    this.#readers.set(id, readers + 1);
    try {
      return await serve();
    } finally {
      this.#readers.set(id, this.#readers.get(id)! - 1);
    }
  }

  /**
   * A caller without a login may reach only the node on its own machine. Null: this node answers
   * itself, because it leads or because the request is wrong.
   */
  #askLeader(exchange: Exchange): Promise<Answer | null> | null {
    const { node } = this.#sources;
    const route = node.routes[numberIn(exchange, 'group') ?? -1];
    if (route === undefined || !this.#isServing) return null;
    const id = leaderOf(node, route)?.id ?? null;
    if (id === node.config.id || exchange.query.get('cluster') !== node.cluster) return null;
    return this.#asReader(route.id, () => this.#positionAt(id, exchange.search));
  }

  async #positionAt(id: number | null, search: string): Promise<Answer> {
    const leader = this.#members.peers.find(({ node }) => node === id);
    if (leader === undefined) return refusal(503, 'NO_LEADER', 'this node knows no leader');
    const answer = await this.#members.get(leader, PEER_POSITION_PATH + search);
    if (answer !== null && 'index' in answer) return json(200, answer);
    return unavailable(`the leader, node ${leader.node}, gives no position on its HTTP port`);
  }

  /** A read index (raft/reads.ts) for the leader's whole log, and what it knows of the entry at `asked`. */
  async #position(group: Group, asked: number | null): Promise<Answer> {
    const { node, ask } = this.#sources;
    const { raft, store } = group;
    const { leading, currentTerm: term } = raft;
    if (leading === null) return refusal(503, 'NOT_LEADER', 'this node does not lead');
    // An idle node's times are those of its last turn, which is at most a heartbeat ago.
    const isTimed = clusterTime(raft, leading, node.wall, node.now) > 0;
    const [index, round, time] = [lastIndex(raft.log), leading.round + 1, stampOf(node, group)];
    ask({ kind: 'confirm', group: group.id });
    const giveUpAt = performance.now() + stretched(POSITION_WITHIN_MS, node.config);
    while (isTimed && raft.leading === leading && performance.now() < giveUpAt) {
      if (store.appliedIndex >= index && isConfirmed(raft, leading, round)) {
        const position = { index: store.appliedIndex, term, offset: store.clockOffset };
        return json(200, {
          ...position,
          time: Math.max(time, store.logTime),
          ...(asked !== null && { entry: evidenceIn(group, asked) }),
          incomplete: incompletenessOf(store) ?? undefined,
          apis: keysByApiOf(store),
          ...(store.slab.cold.lost > 0 && { lostValues: store.slab.cold.lost }),
        } satisfies PositionAnswer);
      }
      await sleep(LOOK_EVERY_MS);
    }
    return unavailable('the leader has not heard from a quorum');
  }

  /** Answers 202 until there is a snapshot at `index` or later. */
  async #snapshot(group: Group, exchange: Exchange, caller: Caller): Promise<Answer | null> {
    const { node, directory, ask } = this.#sources;
    const index = numberIn(exchange, 'index');
    if (index === null) return malformed('the query needs an index');
    const { raft, store, files } = group;
    // Newer snapshots may have come while the export was planned.
    const exported = files.files.findLast(
      (it) => it.index >= index && it.exported !== null && it.status === 'whole',
    );
    // Otherwise each failed export would lead to another snapshot, and the backup would wait for ever.
    const damage = store.slab.cold.damaged.values().find(({ isOverdue }) => isOverdue);
    if (exported === undefined && damage !== undefined) {
      return unavailable(`${valueText(damage.id, damage.owner)} is damaged, and not repaired yet`);
    }
    const file =
      exported ?? (raft.snapshotIndex < index ? null : findFile(files, raft.snapshotIndex));
    if (file === null || file.status === 'damaged') {
      if (store.appliedIndex < index) return unavailable('this node is behind');
      const neededBytes = storedBytes(store) + node.config.diskReserveBytes;
      if (!isSaving(files) && node.space.freeBytes < neededBytes) {
        return refusal(503, 'DISK_FULL', 'this node has no space for another snapshot');
      }
      ask({ kind: 'snapshot-through', group: group.id, index });
      return json(202, {});
    }
    const full = fullFileOf(file);
    if (full === null) {
      ask({ kind: 'export', group: group.id, index: file.index });
      return json(202, {});
    }
    const { response } = exchange;
    const pin = { kind: 'pin', group: group.id, index: file.index } as const;
    ask({ ...pin, isPinned: true });
    await this.#notes.record(caller, 'SNAPSHOT', group.id);
    logAction(this.#sources.log, caller, 'backup.read', `reads the snapshot of group ${group.id}`);
    response.writeHead(200, { ...STREAM_HEADERS, 'content-type': 'application/octet-stream' });
    const pieces = piecesOf(full, directory, () => this.#mayRead(caller));
    // The reader notices a broken stream by its length, and asks another node.
    await pipeline(pieces, response).then(
      () => isBackup(exchange) && this.#fetches.noteSnapshot(group.id),
      () => response.destroy(),
    );
    ask({ ...pin, isPinned: false });
    return null;
  }

  async #log(group: Group, exchange: Exchange, caller: Caller): Promise<Answer | null> {
    const [after, term] = [numberIn(exchange, 'after'), numberIn(exchange, 'term')];
    if (after === null || term === null) {
      return malformed('the query needs after and term');
    }
    await this.#notes.record(caller, 'LOG', group.id);
    if (exchange.response.destroyed) return null;
    const { raft, store } = group;
    if (after > store.appliedIndex) return unavailable('this node is behind');
    const earliest = numberIn(exchange, 'earliest') ?? 0;
    const latest = numberIn(exchange, 'latest') ?? Number.MAX_SAFE_INTEGER;
    if (verdictOn({ term, earliest, latest }, evidenceIn(group, after)) === 'other') {
      const detail = `entry ${after} of group ${group.id} is not the one that was read earlier`;
      return refusal(409, 'BACKUP_DIVERGED', detail);
    }
    if (after < raft.log.baseIndex) {
      return refusal(410, 'BACKUP_GAP', `its log starts after entry ${raft.log.baseIndex}`);
    }
    exchange.response.setHeader(STAMP_CHECKED_HEADER, '1');
    logAction(this.#sources.log, caller, 'backup.read', `reads the log of group ${group.id}`);
    const mayGoOn = () => this.#replicaOf(group.id) === group && this.#mayRead(caller);
    const onCurrent = () => isBackup(exchange) && this.#fetches.noteLog(group.id);
    const { ask } = this.#sources;
    await streamLog(exchange.response, group, after, { ask, mayGoOn, onCurrent });
    return null;
  }

  #mayRead({ user, isValid }: Caller): boolean {
    const { users } = this.#sources.node.connections.logins;
    const current = users.find(user.name);
    return users.isKnown && isValid() && current !== null && mayBackUp(current.rights);
  }
}
