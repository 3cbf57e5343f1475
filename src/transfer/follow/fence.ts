/** The cluster that follows a source, as the FOLLOW commands show and change it (ADR 0073). */
import { randomBytes } from 'node:crypto';
import { ApexClient, ApexError, type Result } from '../../../clients/js/apex_kv.mjs';
import { EXIT } from '../../base/exit.ts';
import { type Access, clientOptionsOf } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { routesOf } from '../../client/endpoints.ts';
import { type RefusalCode, readRefusal } from '../../client/refusals.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import type { FollowRecord } from '../../core/commands/follow/phases.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import { RespReader, type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import { keyRing, type Ring } from '../../core/router/ring.ts';
import { TransferFailure } from '../failure.ts';
import { throwFailure } from '../writer.ts';
import { type Marks, marksIn } from './marks.ts';

/** After these the outcome is unknown. Every request here can be repeated. */
const REPEATED_AFTER = ['SESSION_EXPIRED', 'APPLIED_RESULT_DROPPED'];
const ATTEMPTS_MAX = 3;
const PAYLOAD_BYTES_MAX = 16 * 1024 * 1024 - 64;
const NEEDS_LEVEL = 'this needs feature level 5. Upgrade, and run `kv config set feature-level 5`.';

export interface GroupStatus extends Pick<FollowRecord, 'phase' | 'attempt' | 'count'> {
  readonly group: number;
  readonly marks: Marks;
  readonly isEmpty: boolean;
  /** By the cluster's clocks. */
  readonly time: number;
}

/** A request exceeds a limit of one transaction. Its halves may fit. */
export class TooLarge extends TransferFailure {
  constructor(detail: string) {
    super(EXIT.ERROR, `a change in the source is too large for the cluster: ${detail}`);
  }
}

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

export const repliesIn = ({ value }: Result): RespReply[] => new RespReader().receive(value);

export const randomName = (): string => randomBytes(6).toString('hex');

/** The importer's name in the attempts of a promotion. */
export const PROMOTER = 'promotion';

/** It removes leases and their keys, and the position does not tell that. */
export function demandNoPromotion(statuses: readonly GroupStatus[]): void {
  const following = statuses.filter(({ phase }) => phase === 'following');
  if (!following.some(({ attempt }) => attempt.startsWith(`${PROMOTER}_`))) return;
  const message = 'a promotion has begun, so leases may be gone. End it with --promote --force.';
  throw new TransferFailure(EXIT.ERROR, message);
}

export class Fence {
  ring: Ring = keyRing(1);
  readonly #client: ApexClient;

  private constructor(client: ApexClient) {
    this.#client = client;
  }

  /** `timeoutMs`: how long the cluster may be unavailable. */
  static async open(to: readonly Address[], timeoutMs: number, given: Access): Promise<Fence> {
    const { addresses, access } = await routesOf(to, given);
    const waits = { timeoutMs, stallTimeoutMs: Math.ceil(timeoutMs / 3) };
    const fence = new Fence(new ApexClient(addresses, { ...clientOptionsOf(access), ...waits }));
    try {
      const fields = await fence.#fieldsOf(0);
      fence.ring = keyRing(Number(fields.get('groups')), fields.get('tagPatterns'));
      return fence;
    } catch (error) {
      await fence.close();
      throw error;
    }
  }

  /** With several, the first has no keys. */
  get groups(): number[] {
    return Array.from({ length: this.ring.groups }, (_, group) => group);
  }

  statuses(): Promise<GroupStatus[]> {
    return Promise.all(this.groups.map((group) => this.status(group)));
  }

  async status(group: number): Promise<GroupStatus> {
    const fields = await this.#fieldsOf(group);
    return {
      group,
      phase: fields.get('phase') as GroupStatus['phase'],
      attempt: fields.get('attempt')!,
      count: Number(fields.get('count')),
      marks: marksIn(fields.get('position')!),
      isEmpty: fields.get('empty') === '1',
      time: Number(fields.get('time')),
    };
  }

  /**
   * Closes an empty cluster to other writers, or takes over from an earlier attempt. The names of an
   * importer's attempts start with its own.
   */
  async begin(importer: string): Promise<GroupStatus[]> {
    const before = await this.statuses();
    if (importer !== PROMOTER) demandNoPromotion(before);
    const following = before.filter(({ phase }) => phase === 'following');
    const isHalfOpen = ({ phase, attempt }: GroupStatus): boolean =>
      phase === 'ended' && following.some((other) => other.attempt === attempt);
    if (before.some(isHalfOpen)) {
      throw new TransferFailure(EXIT.ERROR, 'a cut-over has begun. End it with --cut-over.');
    }
    if (before.some(({ phase, isEmpty }) => phase !== 'following' && !isEmpty)) {
      const remedy = "Use a new cluster, or empty this one with FLUSHALL and delete etcd's keys.";
      throw new TransferFailure(EXIT.ERROR, `the cluster holds keys already. ${remedy}`);
    }
    const attempt = `${importer}_${randomName()}`;
    for (const group of this.groups) await this.demand(['FOLLOW', 'BEGIN', `${group}`, attempt]);
    // Another importer may have begun since. Under its attempt, each would skip the other's numbers.
    return (await this.statuses()).map((status) => ({ ...status, attempt }));
  }

  /** False: there was a cut-over. It throws if another importer has taken over. */
  async isFollowing(importer: string): Promise<boolean> {
    const statuses = await this.statuses();
    if (statuses.some(({ phase }) => phase === 'ended')) return false;
    if (statuses.every(({ attempt }) => attempt.startsWith(importer))) return true;
    throw new TransferFailure(EXIT.ERROR, 'another importer has taken over.');
  }

  /**
   * The cut-over, or with a floor for revisions a promotion. It fails if another importer has begun
   * since `seen` was read. Group 0 comes last, because its new users may lock this process out.
   */
  async end(seen?: readonly GroupStatus[], floor: number | null = null): Promise<void> {
    const closed = (seen ?? (await this.statuses())).filter(({ phase }) => phase === 'following');
    const [step, ...last] = floor === null ? ['END'] : ['PROMOTE', `${floor}`];
    const open = ({ group, attempt }: GroupStatus) =>
      this.demand(['FOLLOW', step!, `${group}`, attempt, ...last]);
    await Promise.all(closed.filter(({ group }) => group > 0).map(open));
    if (closed[0]?.group === 0) await open(closed[0]);
  }

  /** An error reply throws. */
  async demand(words: readonly Word[], database = 0): Promise<RespReply> {
    const [reply] = repliesIn(
      await this.call(encodeCommandList([{ words, database, protocol: 2 }])),
    );
    if (reply!.kind !== '-') return reply!;
    const text = textOf(reply!)!;
    const { code } = readRefusal(text);
    if (code === 'UNKNOWN_COMMAND') throw new TransferFailure(EXIT.ERROR, NEEDS_LEVEL);
    const message = `the cluster refused ${words[0]}: ${text}`;
    throw accessErrorOf(reply!) ?? new Refused(code, message);
  }

  /** Sends an encoded list of commands. Throws TransferFailure or AccessError. */
  async call(bytes: Uint8Array): Promise<Result> {
    if (bytes.length > PAYLOAD_BYTES_MAX) throw new TooLarge('it exceeds 16 MiB.');
    for (let attempt = 1; ; attempt++) {
      try {
        // `callAll` would encode each word again, and take one database for all commands.
        return await this.#client.callEncoded(bytes);
      } catch (error) {
        const { code, detail } = error instanceof ApexError ? error : { code: '', detail: '' };
        if (code === 'TRANSACTION_TOO_LARGE') throw new TooLarge(detail);
        if (code === 'FEATURE_LEVEL_TOO_LOW') throw new TransferFailure(EXIT.ERROR, NEEDS_LEVEL);
        if (!REPEATED_AFTER.includes(code) || attempt === ATTEMPTS_MAX) throwFailure(error);
      }
    }
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async #fieldsOf(group: number): Promise<Map<string, string>> {
    const texts = (await this.demand(['FOLLOW', 'STATUS', `${group}`])).items.map(
      (it) => textOf(it)!,
    );
    return new Map(texts.flatMap((name, at) => (at % 2 === 0 ? [[name, texts[at + 1]!]] : [])));
  }
}
