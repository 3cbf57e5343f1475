/** The cluster that follows a source, as the FOLLOW commands show and change it (ADR 0073). */

import { setTimeout as sleep } from 'node:timers/promises';
import { ApexClient, type Result } from '../../../clients/js/apex_kv.mjs';
import { EXIT } from '../../base/exit.ts';
import { type Access, clientOptionsOf } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { routesOf } from '../../client/endpoints.ts';
import { type RefusalCode, readRefusal } from '../../client/refusals.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import { FEATURE_LEVEL_MAX } from '../../core/capabilities.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import {
  type FollowReport,
  type MovedApi,
  readFollowReport,
} from '../../core/features/follow/public.ts';
import { awaitBuilds, type Declaration, isIndex } from '../../core/features/search/public.ts';
import { RespReader, type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import { keyRing, type Ring } from '../../core/router/ring.ts';
import { type ComparisonState, comparisonIn } from '../../core/switch-over/marks.ts';
import {
  fieldsIn,
  type GroupStatus,
  isFollowing,
  isOfPromotion,
  type Statuses,
  standingOf,
  statusIn,
} from '../../core/switch-over/status.ts';
import type { Progress } from '../../terminal/progress.ts';
import type { LongCommands } from '../batcher.ts';
import { type ClusterConnection, oldLevelFailure } from '../connection.ts';
import { TransferFailure } from '../failure.ts';
import { isFailedRequest, LongRequests } from '../long-requests.ts';
import { declarationsAt, sendingTo } from '../search-indexes.ts';
import { adviceAt, type Named, namesOf, type Reach, SOME_SOURCE } from '../switch-over/advice.ts';
import { drive } from '../switch-over/drive.ts';
import { askingBy, converse, waitingOn } from '../talk.ts';
import { TooLarge, throwFailure } from '../writer.ts';

/** After these errors the outcome is unknown, so a repeatable request is sent again. */
const REPEATED_AFTER = ['SESSION_EXPIRED', 'APPLIED_RESULT_DROPPED'];
const ATTEMPTS_MAX = 3;
const PROMOTION_PATIENCE_MS = 30_000;
const POLL_MS = 100;
const PAYLOAD_BYTES_MAX = 16 * 1024 * 1024 - 64;
export const RAISE_TEXT = `Upgrade every node, then run \`kv config set feature-level ${FEATURE_LEVEL_MAX}\``;
const NEEDS_HIGHER_LEVEL = `needs a higher feature level for this step. ${RAISE_TEXT}.`;

const tooLarge = (detail: string): TooLarge =>
  new TooLarge(EXIT.ERROR, `a change in the source is too large for the cluster: ${detail}`);

/** A request that must not run twice has ended, and may have run. */
class Unconfirmed extends Error {}

/** The cluster has answered a command with an error. */
class Refused extends TransferFailure {
  readonly code: RefusalCode;

  constructor(code: RefusalCode, message: string) {
    super(EXIT.ERROR, message);
    this.code = code;
  }
}

/** Whether `demand` has thrown this error for a reply with one of these codes. */
export const isRefusal = (error: unknown, ...codes: RefusalCode[]): boolean =>
  error instanceof Refused && codes.includes(error.code);

export const repliesIn = ({ value }: Pick<Result, 'value'>): RespReply[] =>
  new RespReader().receive(value);

export class Fence {
  ring: Ring = keyRing(1);
  /** For messages: the cluster's addresses, how it is reached, and what it follows. */
  readonly name: string;
  readonly reach: Reach;
  source: Named = SOME_SOURCE;
  /** The API that this command moves keys into. Statuses leave out a move into the other one. */
  api: MovedApi = 'all';
  /** Returns a new connection in Redis' protocol, which the caller closes. */
  readonly connect = (): ClusterConnection => this.long.connect();
  readonly long: LongRequests;
  readonly #client: ApexClient;
  /** The importers that have begun through this fence, since it last opened the cluster. */
  readonly #importers = new Set<string>();
  /** Whether the cluster has shown a feature level at which this version serves. */
  #isServed = false;

  private constructor(
    client: ApexClient,
    long: LongRequests,
    { name, reach }: ReturnType<typeof namesOf>,
  ) {
    this.#client = client;
    this.long = long;
    this.name = name;
    this.reach = reach;
  }

  /**
   * Connects to the cluster. `timeoutMs` is how long the cluster may be unavailable. `http` is only
   * for advised commands.
   */
  static async open(
    to: readonly Address[],
    timeoutMs: number,
    given: Access,
    http: readonly Address[] = [],
  ): Promise<Fence> {
    const { addresses, access } = await routesOf(to, given);
    const waits = { timeoutMs, stallTimeoutMs: Math.ceil(timeoutMs / 3) };
    const client = new ApexClient(addresses, { ...clientOptionsOf(access), ...waits });
    const fence = new Fence(
      client,
      new LongRequests(to, timeoutMs, given),
      namesOf({ nodes: to, access: given, http }),
    );
    try {
      const fields = await fence.#fieldsOf(0);
      // A status names the feature level from level 8 on.
      if (!fields.has('level')) throw oldLevelFailure(fence.name);
      fence.#isServed = true;
      fence.ring = keyRing(Number(fields.get('groups')), {
        tagPatterns: fields.get('tagPatterns'),
        spreadPrefixes: fields.get('spreadPrefixes'),
      });
      return fence;
    } catch (error) {
      await fence.close();
      throw error;
    }
  }

  /** Opens a fence for a move from Redis or etcd, which leaves the other API's keys alone. */
  static async openFor(api: MovedApi, ...how: Parameters<typeof Fence.open>): Promise<Fence> {
    const fence = await Fence.open(...how);
    fence.api = api;
    return fence;
  }

  /** The ids of the cluster's groups. If there are several, the first has no keys. */
  get groups(): number[] {
    return Array.from({ length: this.ring.groups }, (_, group) => group);
  }

  statuses(): Promise<GroupStatus[]> {
    return Promise.all(this.groups.map((group) => this.status(group)));
  }

  async status(group: number): Promise<GroupStatus> {
    return statusIn(group, await this.#fieldsOf(group), this.api);
  }

  /** Returns the importer's latest report and the time by the same clocks, or null if there is no report. */
  async report(): Promise<(FollowReport & { readonly now: number }) | null> {
    const fields = await this.#fieldsOf(0);
    const report = readFollowReport(latin1Bytes(fields.get('report') ?? ''));
    return report && { ...report, now: Number(fields.get('time')) };
  }

  /** Returns how far the importer has compared the contents, or null if it does not. */
  async comparison(): Promise<ComparisonState | null> {
    return comparisonIn((await this.#fieldsOf(0)).get('position')!);
  }

  /**
   * Closes an empty cluster to other writers, or takes over from an earlier attempt. An importer that
   * begins again gets Overtaken if the cluster was opened or taken over since.
   */
  async begin(importer: string): Promise<Statuses> {
    const order = { kind: 'begin', importer, hasBegun: this.#importers.has(importer) } as const;
    const statuses = await drive(order, { target: this }, { source: this.source, target: this });
    this.#importers.add(importer);
    return statuses;
  }

  /**
   * Whether the cluster still follows, which ends with a cut-over or a promotion. It throws if another importer
   * has taken over.
   */
  async isFollowing(importer: string): Promise<boolean> {
    let statuses = await this.statuses();
    // A promotion locks the importer out a moment before it opens the cluster.
    const endAt = performance.now() + PROMOTION_PATIENCE_MS;
    while (statuses.every(isFollowing) && statuses.some(isOfPromotion)) {
      if (performance.now() > endAt) {
        const cause = `a promotion has begun in ${this.name}, and has not ended`;
        throw new TransferFailure(EXIT.ERROR, `${cause}. If it was interrupted, repeat it.`);
      }
      statuses = await sleep(POLL_MS).then(() => this.statuses());
    }
    // A cut-over and a promotion leave a record.
    if (statuses.some(({ phase }) => phase === 'none')) {
      const cause = `${this.name} has no record of this import, as after it was emptied or put back to an older copy.`;
      throw new TransferFailure(EXIT.ERROR, `${cause} Start the importer again.`);
    }
    const standing = standingOf(statuses, importer);
    if (standing !== 'replaced') return standing === 'current';
    throw new TransferFailure(EXIT.ERROR, `another importer has taken over ${this.name}.`);
  }

  /** Opens the cluster. It fails if another importer has begun since `seen` was read. */
  async end(seen: Statuses): Promise<void> {
    await drive({ kind: 'open', seen }, { target: this }, { source: this.source, target: this });
    this.#importers.clear();
  }

  /** Sends a command that changes a group's phase. Returns whether the group has confirmed it. */
  async change(words: readonly string[], isRepeatable: boolean): Promise<boolean> {
    try {
      await this.demand(words, 0, isRepeatable);
      return true;
    } catch (error) {
      const isConflict = isRefusal(error, 'OTHER_ATTEMPT', 'SEAL_CLAIMED');
      if (isConflict || error instanceof Unconfirmed) return false;
      throw error;
    }
  }

  /** Sends one command of a feature's talk. */
  readonly ask = askingBy(
    async (words) => repliesIn(await this.call(encodeCommandList([{ words, protocol: 2 }])))[0]!,
  );

  /** Sends one command and returns its reply. An error reply is thrown. */
  async demand(words: readonly Word[], database = 0, isRepeatable = true): Promise<RespReply> {
    const [reply] = repliesIn(
      await this.call(encodeCommandList([{ words, database, protocol: 2 }]), isRepeatable),
    );
    if (reply!.kind !== '-') return reply!;
    const text = textOf(reply!)!;
    const { code } = readRefusal(text);
    if (code === 'UNKNOWN_COMMAND') throw this.#levelFailure();
    const message = `${this.name} refused ${words[0]}: ${text}`;
    throw accessErrorOf(reply!) ?? new Refused(code, message);
  }

  /** Sends an encoded list of commands. Throws TransferFailure or AccessError. */
  async call(bytes: Uint8Array, isRepeatable = true, long: LongCommands = new Map()) {
    if (bytes.length > PAYLOAD_BYTES_MAX) throw tooLarge('it exceeds 16 MiB.');
    for (let attempt = 1; ; attempt++) {
      try {
        // `callAll` would encode each word again, and take one database for all commands.
        return await this.long.call(this.#client, bytes, long, isRepeatable);
      } catch (error) {
        const { code, detail } = isFailedRequest(error) ? error : { code: '', detail: '' };
        if (code === 'TRANSACTION_TOO_LARGE') throw tooLarge(detail);
        if (code === 'FEATURE_LEVEL_TOO_LOW') throw this.#levelFailure();
        if (code === 'RESTORING') {
          throw new TransferFailure(EXIT.UNAVAILABLE, `cannot use ${this.name}: ${code} ${detail}`);
        }
        if (!REPEATED_AFTER.includes(code) || attempt === ATTEMPTS_MAX) throwFailure(error);
        if (!isRepeatable) throw new Unconfirmed();
      }
    }
  }

  /** The revision of the key's latest write. It is 0 for a missing key. */
  async revisionOf(key: Uint8Array, db: number): Promise<number> {
    const { results } = await this.#client
      .transaction([], [{ op: 'ttl', key }], { db })
      .catch(throwFailure);
    return results[0]!.status === 'NOT_FOUND' ? 0 : results[0]!.revision;
  }

  /** Only a connection in Redis' protocol can ask a node for INFO. */
  async info(words = ['INFO']): Promise<RespReply> {
    const connection = this.connect();
    return (await connection.send([words]).finally(() => connection.close()))[0]!;
  }

  /** Returns no declarations if the user may not list them. */
  async searchIndexes(): Promise<Declaration[]> {
    const connection = this.connect();
    return (await declarationsAt(sendingTo(connection)).finally(() => connection.close())) ?? [];
  }

  /** Waits until the search indexes are built. Returns the names of those that wait for quota. */
  async awaitIndexes(progress: Progress): Promise<string[]> {
    const names = (await this.searchIndexes()).flatMap((it) => (isIndex(it) ? it[1]! : []));
    return await converse(awaitBuilds(names, this.ask, waitingOn(progress)));
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  #levelFailure(): TransferFailure {
    if (!this.#isServed) return oldLevelFailure(this.name);
    return new TransferFailure(EXIT.ERROR, adviceAt(this, `${this.name} ${NEEDS_HIGHER_LEVEL}`));
  }

  async #fieldsOf(group: number): Promise<Map<string, string>> {
    const { items } = await this.demand(['FOLLOW', 'STATUS', `${group}`]);
    return fieldsIn(items.map((it) => textOf(it)!));
  }
}
