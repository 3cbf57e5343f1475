/**
 * A client that sends random transactions to any node: expiry, conditions, scans, several keys and
 * any database.
 *
 * Its keys are not in the history. transaction-results.ts checks each reply.
 */
import { asciiBytes } from '../../../src/base/text.ts';
import { newRequestView } from '../../../src/core/protocol/client.ts';
import { DATABASE_SHIFT, REQUEST } from '../../../src/core/protocol/wire.ts';
import { TX, usesKey } from '../../../src/core/transaction.ts';
import {
  decodePage,
  decodeRows,
  encodeTransaction,
  type TxCommand,
} from '../../../src/core/transaction-objects.ts';
import { STATUS } from '../../../src/core/types.ts';
import { violate } from '../../check/online/violate.ts';
import type { Answer } from '../../check/reference/answer.ts';
import { bytesOf, textIn } from '../../check/reference/commands.ts';
import type { Stream } from '../../world/streams.ts';
import { drawTransaction } from '../draws/random-transactions.ts';
import { CheckedKeys, checkRefusalOf, drawDatabase } from '../replies/checked-keys.ts';
import { type Attempt, type ClientOptions, Pipeline } from './pipeline.ts';

export class TransactionClient {
  /** Transactions that the store has answered. */
  served = 0;
  readonly #options: ClientOptions;
  readonly #stream: Stream;
  readonly #keys: CheckedKeys;
  readonly #pipeline: Pipeline;
  readonly #revisions = new Map<string, number>();
  #cursor = 0n;
  #database = 0;

  constructor(options: ClientOptions) {
    const { name, cluster } = options;
    this.#options = options;
    this.#stream = cluster.world.streams.stream(`transactions:${name}`);
    this.#keys = new CheckedKeys(name, cluster, this.#stream);
    this.#pipeline = new Pipeline(options, this.#stream, () => this.#draw());
  }

  /** Sends about every `meanMs`. 0: never. */
  start(meanMs: number): void {
    this.#pipeline.start(meanMs);
  }

  end(): void {
    this.#pipeline.end();
  }

  #draw(): Attempt {
    const stream = this.#stream;
    const { cluster } = this.#options;
    if (stream.permille(100)) this.#database = drawDatabase(stream);
    const database = this.#database;
    const prefix = this.#keys.drawPrefix();
    const isWrite = stream.permille(650);
    const wall = cluster.known()[0]?.wall ?? 0;
    const mayFlush = this.#options.mayFlush ? 'all' : database > 0 ? 'database' : null;
    const known = { revisions: this.#revisions, cursor: this.#cursor };
    const setting = { prefix, wall, mayFlush, ...known } as const;
    const { conditions, commands } = drawTransaction(stream, setting, isWrite);
    const name = this.#keys.drawUnique(prefix);
    commands.push({ operation: TX.GET, key: asciiBytes(name) });
    const { isSplit } = this.#keys.ring;
    // Without a key, a step on all keys would be for all groups.
    for (const [at, step] of isSplit ? commands.entries() : []) {
      if (!usesKey(step.operation)) commands[at] = { ...step, key: asciiBytes(prefix) };
    }
    const keyed = [...conditions, ...commands].filter((it) => isSplit || usesKey(it.operation));
    const groups = keyed.map(({ key }) => this.#keys.groupOf(key!));
    const hasSeveralGroups = new Set(groups).size > 1;
    const value = encodeTransaction(commands, conditions);
    const payload = textIn(value, 0, value.length);
    const results = cluster.transactionResults(groups[0]!);
    results.sent(payload, { name, isWrite, database });
    const command = isWrite ? REQUEST.TRANSACTION : REQUEST.READ;
    return {
      view: { ...newRequestView(), command, flags: database << DATABASE_SHIFT, value },
      answered: (answer) => {
        if (hasSeveralGroups) violate('client-oracle', 'a transaction spans several groups');
        results.replied(payload, answer);
        this.#learn(commands, answer);
      },
      refused: (refusal, answer) => {
        checkRefusalOf(hasSeveralGroups, refusal, cluster);
        if (answer === null && refusal.outcome !== 'not-applied') results.abandoned(payload);
        else results.replied(payload, answer ?? 'refused');
      },
      lost: () => results.abandoned(payload),
    };
  }

  #learn(commands: readonly TxCommand[], { status, value }: Answer): void {
    const { probes } = this.#options.cluster;
    this.served++;
    probes.sometimes('transaction-condition-failed', status === STATUS.CONDITION_FAILED);
    if (status !== STATUS.VALUE) return;
    for (const [position, result] of decodeRows(bytesOf(value!)).entries()) {
      const { operation, key } = commands[position]!;
      if (usesKey(operation)) this.#revisions.set(textIn(key!, 0, key!.length), result.revision);
      if (operation !== TX.SCAN || result.status !== STATUS.VALUE) continue;
      probes.sometimes('scan-continued', this.#cursor !== 0n);
      this.#cursor = decodePage(result.value).cursor;
    }
  }
}
