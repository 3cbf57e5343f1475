/**
 * A group that is being restored refuses its clients (ADR 0035).
 *
 * The store decides that, not the node. A new leader takes requests before it has applied its log,
 * so only the log's order shows whether a restore had begun.
 *
 * A group that awaits a restore is closed from its first entry on, until it has a record (ADR 0035).
 */

import type { Job } from '../../budget/job.ts';
import { latin1 } from '../../commands/arguments.ts';
import type { Span } from '../../commands/collection.ts';
import type { ListReader } from '../../commands/payload-reader.ts';
import { COMMAND, hasFlag } from '../../commands/row.ts';
import { readCatalog } from '../../engine/catalog.ts';
import type { StoreState } from '../../engine/state.ts';
import { SHARDS } from '../../engine/table/shard.ts';
import type { Draft } from '../../engine/transactions/draft.ts';
import { countUnexpired } from '../../engine/transactions/key-walk.ts';
import { changeSettings, type SettingChange } from '../../settings.ts';
import { CATALOG_GROUP, DATABASES, type Settings, STATUS } from '../../types.ts';
import { copy, pageOf } from '../etcd/copy.ts';
import { mirror, stampsOf } from '../etcd/mirror.ts';
import { addRestored, addRestoredLease, beginRestore } from '../etcd/restore.ts';
import { etcdSpace } from '../etcd/space.ts';
import { DraftHeldPops } from '../redelivery/draft-pops.ts';
import { attemptIn, RESTORE_RECORD, type RestoredKey, type WholeGroup } from './backup.ts';
import type {
  CopiedChange,
  CopyPage,
  CopyQuery,
  EtcdChange,
  EtcdLease,
  StampPage,
} from './etcd.ts';
import { isFenced } from './fence.ts';
import type { MovedApi } from './phases.ts';

/** The attempt of a group that awaits its restore. No request can name it: it is not Latin-1. */
const NO_ATTEMPT = '∅';

/** The record `restore` as it was when `catalogChanges` had this value. */
export interface RestoreView {
  changes: number;
  /** Null: the group is open. */
  attempt: string | null;
}

/** Call it only while no commit is under way. */
export function isRestoring(state: StoreState): boolean {
  const { restore } = state;
  if (state.catalogChanges === 0) return state.settings?.awaitsRestore === true;
  if (restore.changes !== state.catalogChanges) readRestore(state);
  return restore.attempt !== null;
}

function readRestore(state: StoreState): void {
  const record = readCatalog(state, RESTORE_RECORD);
  const unwritten = state.settings?.awaitsRestore === true ? ['filling', NO_ATTEMPT] : [];
  const [word, attempt] = record === null ? unwritten : latin1(record.value).split(' ');
  state.restore.changes = state.catalogChanges;
  state.restore.attempt = word === 'filling' ? attempt! : null;
}

/** The status that refuses the payload in [at, end), which `list` has validated, or OK. */
export function admitWords(state: StoreState, list: ListReader, at: number, end: number): number {
  if ((list.flags & COMMAND.RESTORES) === 0) {
    if ((list.flags & COMMAND.CATALOG) !== 0) return STATUS.OK;
    if (isRestoring(state)) return STATUS.RESTORING;
    const isRefused = state.fence.refusesWrites && (list.flags & COMMAND.WRITES) !== 0;
    return isRefused ? STATUS.READ_ONLY : STATUS.OK;
  }
  list.begin(list.bytes, at, end);
  list.skipConditions();
  const first = list.next();
  const leads = hasFlag(first, COMMAND.FILLS);
  if (!leads && list.commands > 1) return STATUS.MALFORMED;
  if (first.passesFence) return isRestoring(state) ? STATUS.RESTORING : STATUS.OK;
  if (isFenced(state)) return STATUS.READ_ONLY;
  if (!leads) return STATUS.OK;
  const isCurrent = isRestoring(state) && state.restore.attempt === attemptIn(list.args);
  return isCurrent ? STATUS.OK : STATUS.RESTORING;
}

export class DraftGroup implements WholeGroup {
  readonly held: DraftHeldPops;
  readonly #state: StoreState;
  readonly #draft: Draft;

  constructor(state: StoreState, draft: Draft) {
    this.#state = state;
    this.#draft = draft;
    this.held = new DraftHeldPops(state);
  }

  get id(): number {
    return this.#state.config.group;
  }

  get settings(): Settings {
    return this.#draft.settings ?? this.#state.settings!;
  }

  get isEmpty(): boolean {
    return this.isEmptyIn('all');
  }

  owns({ source, at, bytes }: Span): boolean {
    return this.#state.scratch.transaction.call.ring.ownerOf(source, at, at + bytes) === this.id;
  }

  isEmptyIn(api: MovedApi): boolean {
    const hasRedisKeys = api !== 'etcd' && this.#databases().length > 0;
    return !hasRedisKeys && (api === 'redis' || this.#etcdKeys() === 0);
  }

  *countKeys(): Job<number> {
    const draft = this.#draft;
    let keys = this.#etcdKeys();
    for (const database of this.#databases()) {
      draft.database = database;
      for (let shard = 0; shard < SHARDS; shard++) {
        if (draft.budget.isSpent) yield;
        keys += countUnexpired(draft, shard);
      }
    }
    return keys;
  }

  flushAll(): void {
    this.#draft.flushAll();
  }

  undoOnError(): void {
    this.#state.scratch.transaction.progress.isStrict = true;
  }

  useStandbyLimit(): void {
    this.#draft.copiesCluster = true;
  }

  takeRevision(): void {
    this.#draft.isChanged = true;
  }

  changeSettings(changes: readonly SettingChange[]): void {
    const draft = this.#draft;
    draft.settings = changeSettings(this.settings, changes);
    draft.isChanged = true;
  }

  raiseRevision(floor: number): void {
    this.#draft.revision = Math.max(this.#draft.revision, floor + 1);
  }

  beginEtcd(floor: number): string | null {
    const refusal = this.#etcdRefusal();
    if (refusal === null) beginRestore(etcdSpace(this.#state), floor);
    return refusal;
  }

  addToEtcd(restored: RestoredKey): string | null {
    return this.#etcdRefusal() ?? addRestored(etcdSpace(this.#state), restored);
  }

  addEtcdLease(lease: EtcdLease, restored: RestoredKey | null): string | null {
    return this.#etcdRefusal() ?? addRestoredLease(etcdSpace(this.#state), lease, restored);
  }

  *mirrorEtcd(floor: number, changes: readonly EtcdChange[]): Job<string | null> {
    return this.#etcdRefusal() ?? (yield* mirror(etcdSpace(this.#state), floor, changes));
  }

  *copyEtcd(revision: number, changes: readonly CopiedChange[]): Job<string | null> {
    return this.#etcdRefusal() ?? (yield* copy(etcdSpace(this.#state), revision, changes));
  }

  etcdPage(query: CopyQuery): CopyPage {
    return pageOf(this.#state.etcd, query);
  }

  etcdStamps(from: Uint8Array, count: number): StampPage {
    return stampsOf(this.#state.etcd, from, count);
  }

  /** Changing etcd's keys commits all pages, so the draft could not be undone. */
  #etcdRefusal(): string | null {
    if (this.id !== CATALOG_GROUP) return "etcd's keys are in group 0";
    return this.#draft.isChanged ? 'it cannot follow a write in its transaction' : null;
  }

  #etcdKeys(): number {
    return this.#state.etcd?.keys ?? 0;
  }

  /** Those with keys. */
  #databases(): number[] {
    const used = this.#state.tables.filter(
      ({ database, keys }) => database < DATABASES && keys > 0,
    );
    return used.map(({ database }) => database);
  }
}
