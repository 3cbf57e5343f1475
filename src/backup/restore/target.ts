/** The cluster that a restore writes to. The client's session applies each request exactly once. */

import { type ApexClient, ApexError, type Word } from '../../../clients/js/apex_kv.mjs';
import { isErrorCode } from '../../base/errors.ts';
import { readRefusal } from '../../client/refusals.ts';
import { SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import type { NamedSettings } from '../../core/named-settings.ts';
import { RespReader, type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { keyRing, type Ring } from '../../core/router/ring.ts';
import type { Durability } from '../../core/types.ts';
import type { Account } from '../../transfer/account.ts';
import { type LongCommands, refusalIn } from '../../transfer/batcher.ts';
import type { Commands } from '../../transfer/connection.ts';
import type { Limits } from '../../transfer/limits.ts';
import { isFailedRequest, type LongRequests } from '../../transfer/long-requests.ts';
import { KeyReader } from '../../transfer/reader.ts';
import type { Room } from '../../transfer/safety/room.ts';
import { type Destination, Upload } from '../../transfer/writer.ts';
import { BackupError, expecting } from '../failure.ts';
import type { Plan } from '../timeline.ts';

const SCAN_KEYS = 1000;

export type Words = readonly Word[];

/** What every restore needs. */
export interface Job {
  readonly plan: Plan;
  readonly target: Target;
  readonly account: Account;
  readonly isDryRun: boolean;
  readonly allowsIncomplete?: boolean;
  /** Asks the target for its room. Only a whole restore needs it. */
  readonly room?: () => Promise<Room>;
}

/** The reply of BACKUP STATUS. */
export interface GroupStatus {
  readonly cluster: string;
  readonly groups: number;
  readonly restore: string;
  readonly keys: number;
  /** By the cluster's clocks. */
  readonly time: number;
  readonly quota: number;
  readonly durability: Durability;
  readonly scriptBudget: number;
  /** The named settings as JSON. */
  readonly named: string;
  readonly level: number;
}

/** The ring of the cluster that has this status. */
export function ringIn({ groups, named }: GroupStatus): Ring {
  return keyRing(groups, JSON.parse(named) as Partial<NamedSettings>);
}

export class Target {
  #client: ApexClient;
  #long: LongRequests;
  #limits: Promise<Limits> | null = null;

  constructor(client: ApexClient, long: LongRequests) {
    this.#client = client;
    this.#long = long;
  }

  /** Goes on with another client, and closes the earlier one. */
  async replaceClient(client: ApexClient, long: LongRequests): Promise<void> {
    await this.#client.close();
    [this.#client, this.#long] = [client, long];
  }

  get limits(): Promise<Limits> {
    this.#limits ??= this.#long.limits();
    return this.#limits;
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async status(group: number): Promise<GroupStatus> {
    const fields = await this.#client.call(['BACKUP', 'STATUS', group]).catch(asBackupError);
    const status = Object.fromEntries(fields as Map<string, unknown>) as unknown as GroupStatus;
    // The releases up to level 5 tell no level.
    if (status.level >= SERVED_LEVEL_MIN) return status;
    const detail = `the cluster is below feature level ${SERVED_LEVEL_MIN}, so its nodes need --raise-level when you upgrade them`;
    throw new BackupError('FEATURE_LEVEL_TOO_LOW', detail);
  }

  /** Adds a record to the audit trail. False: the user may not. */
  async note(words: Words): Promise<boolean> {
    const reply = await this.#client
      .call(['AUDIT', 'NOTE', 'restore', ...words])
      .catch(asBackupError)
      .catch(expecting('FORBIDDEN'));
    return !(reply instanceof BackupError);
  }

  /** The keys of one type that match a pattern. A user who may not scan gets none. */
  async *keysOfType(db: number, pattern: Uint8Array, type: string): AsyncGenerator<Uint8Array> {
    let cursor = '0';
    do {
      const words = ['SCAN', cursor, 'MATCH', pattern, 'COUNT', SCAN_KEYS, 'TYPE', type];
      const page = await this.#client
        .call(words, { db, raw: true })
        .catch(asBackupError)
        .catch(expecting('FORBIDDEN'));
      if (page instanceof BackupError) return;
      const [next, keys] = page as [Buffer, Buffer[]];
      cursor = next.toString();
      yield* keys;
    } while (cursor !== '0');
  }

  /** Its methods throw TransferFailure or AccessError. */
  upload(to: Destination): Upload {
    return new Upload(this.#client, this.#long, to);
  }

  /** One transaction, with errors as replies. */
  async ask(db: number, commands: readonly Words[]) {
    return await this.#client.callAll(commands, { db, raw: true }).catch(asBackupError);
  }

  /** The same, but an error reply throws. */
  async write(db: number, commands: readonly Words[]) {
    const replies = await this.ask(db, commands);
    const at = replies?.findIndex((reply) => reply instanceof ApexError) ?? -1;
    if (at < 0) return replies;
    throw failureOf(`${commands[at]![0]}`, (replies![at] as ApexError).detail);
  }

  /** The same for a batch. */
  async send(payload: Uint8Array, long: LongCommands): Promise<void> {
    const refusal = refusalIn(
      payload,
      await this.#long.call(this.#client, payload, long).catch(asBackupError),
    );
    if (refusal !== null) throw failureOf(refusal.command.text(0), refusal.text);
  }

  /** One transaction, with its replies in Redis' protocol. */
  async replies(database: number, commands: Commands): Promise<RespReply[]> {
    const payload = encodeCommandList(commands.map((words) => ({ words, database, protocol: 2 })));
    const { value } = await this.#client.callEncoded(payload).catch(asBackupError);
    return new RespReader().receive(value);
  }

  /** Ask it for one key at a time, because it sends its commands as one transaction. */
  reader(database: number): KeyReader {
    const tells = { remaining: false, exact: true };
    return new KeyReader(this.server(database), { tells, note() {}, isForComparison: true });
  }

  /** It sends each list of commands as one transaction, and returns the replies of Redis' protocol. */
  server(database: number) {
    const send = async (commands: Commands): Promise<RespReply[]> => {
      const result = await this.replies(database, commands).catch(
        expecting('FORBIDDEN', 'TRANSACTION_TOO_LARGE'),
      );
      if (!(result instanceof BackupError)) return result;
      // The reader expects these as replies, and then does without a command or asks for less.
      const reply = `-ERR ${result.code} ${result.detail.replace(/\s/g, ' ')}\r\n`;
      return new RespReader().receive(Buffer.from(reply.repeat(commands.length)));
    };
    const refusalOf = (command: string, reply: RespReply): BackupError => {
      const { code, detail } = readRefusal(textOf(reply)!);
      return isErrorCode(code) ? new BackupError(code, detail) : failureOf(command, detail);
    };
    return { send, refusalOf };
  }
}

function failureOf(command: string, text: string): BackupError {
  return readRefusal(text).code === 'CLUSTER_NOT_EMPTY'
    ? new BackupError('CLUSTER_NOT_EMPTY', 'a client has just written to the cluster')
    : new BackupError('RESTORE_FAILED', `the cluster refused ${command}: ${text}`);
}

function asBackupError(error: unknown): never {
  if (!isFailedRequest(error)) throw error;
  if (readRefusal(error.detail).code === 'UNKNOWN_COMMAND') {
    throw new BackupError('WRONG_VERSION', 'the nodes run a version that cannot restore');
  }
  throw new BackupError(isErrorCode(error.code) ? error.code : 'RESTORE_FAILED', error.detail);
}

/** Runs a bounded number of jobs side by side. The first failure ends it. */
export class Window {
  readonly #weightMax: number;
  #weight = 0;
  #failure: { readonly error: unknown } | null = null;
  #wake: () => void = () => {};

  constructor(weightMax: number) {
    this.#weightMax = weightMax;
  }

  /** `weight` is a positive integer. */
  async add(weight: number, job: () => Promise<unknown>): Promise<void> {
    await this.#until(() => this.#weight === 0 || this.#weight + weight <= this.#weightMax);
    this.#weight += weight;
    void job()
      .catch((error) => {
        this.#failure ??= { error };
      })
      .finally(() => {
        this.#weight -= weight;
        this.#wake();
      });
  }

  drain(): Promise<void> {
    return this.#until(() => this.#weight === 0);
  }

  async #until(isReached: () => boolean): Promise<void> {
    // A failure is thrown only when the other jobs have ended, so that their counts are final.
    while (this.#failure === null ? !isReached() : this.#weight > 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#failure !== null) throw this.#failure.error;
  }
}
