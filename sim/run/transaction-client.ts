/**
 * A client that sends random transactions to any node: expiry, conditions, scans and several keys.
 *
 * It has its own keys, which are not in the history. transaction-results.ts checks each reply.
 */
import { asciiBytes } from '../../src/base/text.ts';
import type { GroupId, NodeId } from '../../src/base/units.ts';
import { newRequestView, writeRequest } from '../../src/core/protocol/client.ts';
import { FrameWriter } from '../../src/core/protocol/frame-writer.ts';
import { NO_STATUS, ReplyReader, readRefusal } from '../../src/core/protocol/replies.ts';
import { REQUEST } from '../../src/core/protocol/wire.ts';
import { buildRing, type Ring } from '../../src/core/router/ring.ts';
import { TRANSACTIONS_LEVEL } from '../../src/core/settings.ts';
import { TX, usesKey } from '../../src/core/transaction.ts';
import {
  decodePage,
  decodeRows,
  encodeTransaction,
  type TxCommand,
} from '../../src/core/transaction-objects.ts';
import { STATUS } from '../../src/core/types.ts';
import type { TransactionResults } from '../check/invariants/transaction-results.ts';
import { violate } from '../check/online/violate.ts';
import { textIn } from '../check/reference/commands.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import type { Cluster } from './cluster.ts';
import { drawTransaction } from './random-transactions.ts';
import { recur } from './recur.ts';
import { checkRefusal } from './reply-checks.ts';

const TRANSACTION_EVENT = eventKind('transaction');
/** With several groups, these tags select different ones. */
const PREFIXES = ['{a}', '{b}', '{c}', '{d}'];
const REQUESTS_MAX = 300;
const PIPELINE_MAX = 3;
const TIMEOUT_US = 2_000_000;
const MIXED_PERMILLE = 20;
/** The refusals that come from the store, and so stand in the reference too. */
const STATUS_OF: Readonly<Record<string, number>> = {
  QUOTA_EXCEEDED: STATUS.QUOTA_EXCEEDED,
  APPLIED_RESULT_DROPPED: STATUS.APPLIED_RESULT_DROPPED,
};

interface Sent {
  readonly payload: string;
  readonly commands: readonly TxCommand[];
  readonly results: TransactionResults;
  readonly hasSeveralGroups: boolean;
  readonly sentUs: number;
}

export interface TransactionClientOptions {
  readonly name: string;
  readonly cluster: Cluster;
  /** The nodes it may connect to. */
  readonly nodes: readonly NodeId[];
  /** Only where no other kind of client runs. */
  readonly mayFlush: boolean;
}

export class TransactionClient {
  /** Transactions that the store has answered. */
  served = 0;
  readonly #options: TransactionClientOptions;
  readonly #stream: Stream;
  readonly #ring: Ring;
  readonly #writer = new FrameWriter(7);
  readonly #revisions = new Map<string, number>();
  #cursor = 0n;
  #connection: ClientConnection | null = null;
  #isConnected = false;
  #connectedUs = 0;
  #sent: Sent[] = [];
  #count = 0;
  #isOver = false;

  constructor(options: TransactionClientOptions) {
    const { world, config } = options.cluster;
    this.#options = options;
    this.#stream = world.streams.stream(`transactions:${options.name}`);
    this.#ring = buildRing(config.node.settings.groupCount);
  }

  /** Sends about every `meanMs`. 0: never. */
  start(meanMs: number): void {
    const { scheduler } = this.#options.cluster.world;
    recur({ scheduler, kind: TRANSACTION_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.#count >= REQUESTS_MAX) this.end();
      if (!this.#isOver) this.#act(scheduler.nowUs());
      return this.#isOver ? 'over' : 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    this.#disconnect();
  }

  #act(nowUs: number): void {
    const waitingUs = this.#isConnected ? this.#sent[0]?.sentUs : this.#connectedUs;
    if (this.#connection === null) this.#connect(nowUs);
    else if (nowUs - (waitingUs ?? nowUs) > TIMEOUT_US) this.#disconnect();
    else if (this.#isConnected && this.#sent.length < PIPELINE_MAX) {
      const count = this.#stream.between(1, PIPELINE_MAX - this.#sent.length);
      for (let n = 0; n < count; n++) this.#write(nowUs);
      this.#connection.send(this.#writer.take());
    }
  }

  #connect(nowUs: number): void {
    const { cluster, nodes, name } = this.#options;
    const reader = new ReplyReader();
    const whileOpen = (act: () => void): void => {
      if (this.#connection === connection) act();
    };
    const connection = cluster.world.net.connect(this.#stream.pick(nodes), name, {
      connected: () =>
        whileOpen(() => {
          this.#isConnected = true;
        }),
      received: (bytes) => whileOpen(() => this.#receive(reader, bytes)),
      closed: () => whileOpen(() => this.#forget()),
    });
    this.#connection = connection;
    this.#connectedUs = nowUs;
  }

  #disconnect(): void {
    const connection = this.#connection;
    this.#forget();
    connection?.close(true);
  }

  #forget(): void {
    for (const { results, payload } of this.#sent) results.abandoned(payload);
    this.#sent = [];
    this.#connection = null;
    this.#isConnected = false;
  }

  #write(nowUs: number): void {
    const stream = this.#stream;
    const { cluster, mayFlush } = this.#options;
    const prefix = stream.pick(this.#ring.isSplit ? PREFIXES : PREFIXES.slice(0, 1));
    const isWrite = stream.permille(650);
    const wall = cluster.known()[0]?.wall ?? 0;
    const setting = { prefix, wall, revisions: this.#revisions, cursor: this.#cursor, mayFlush };
    const { conditions, commands } = drawTransaction(stream, setting, isWrite);
    // This read makes the payload unique. Now and then its key is of another group.
    const name = `${this.#options.name}.${++this.#count}`;
    const tag = stream.permille(MIXED_PERMILLE) ? stream.pick(PREFIXES) : prefix;
    commands.push({ operation: TX.GET, key: asciiBytes(`${tag}${name}`) });
    const keyed = [...conditions, ...commands].filter(({ operation }) => usesKey(operation));
    const groups = new Set(keyed.map(({ key }) => this.#groupOf(key!)));
    const value = encodeTransaction(commands, conditions);
    const payload = textIn(value, 0, value.length);
    const results = cluster.transactionResults(this.#groupOf(keyed[0]!.key!));
    results.sent(name, payload, isWrite);
    this.#sent.push({
      payload,
      commands,
      results,
      hasSeveralGroups: groups.size > 1,
      sentUs: nowUs,
    });
    const command = isWrite ? REQUEST.TRANSACTION : REQUEST.READ;
    writeRequest(this.#writer, { ...newRequestView(), command, seq: this.#count, value });
  }

  #groupOf(key: Uint8Array): GroupId {
    return this.#ring.ownerOf(key, 0, key.length);
  }

  #receive(reader: ReplyReader, bytes: Uint8Array): void {
    reader.clear();
    reader.receive(bytes);
    let isRefused = false;
    for (let row = 0; row < reader.count; row++) {
      const sent = this.#sent.shift()!;
      if (reader.status[row] === NO_STATUS) {
        this.#takeRefusal(sent, reader, row);
        isRefused = true;
      } else this.#takeResult(sent, reader, row);
    }
    if (isRefused && this.#sent.length === 0 && this.#stream.permille(300)) this.#disconnect();
  }

  #takeRefusal(sent: Sent, reader: ReplyReader, row: number): void {
    const { results, payload, hasSeveralGroups } = sent;
    const { probes, config } = this.#options.cluster;
    const { code, outcome } = readRefusal(reader, row);
    const status = STATUS_OF[code];
    probes.sometimes('transaction-across-groups', code === 'CROSSSLOT');
    if (code !== 'CROSSSLOT' || !hasSeveralGroups) checkRefusal(code, outcome);
    const isAtLevel = config.node.settings.featureLevel >= TRANSACTIONS_LEVEL;
    if (code === 'FEATURE_LEVEL_TOO_LOW' && isAtLevel) {
      violate('availability', 'a cluster that was formed at level 3 refuses a transaction');
    }
    if (status !== undefined) results.replied(payload, { status, revision: 0, value: '' });
    else if (outcome === 'not-applied') results.replied(payload, 'refused');
    else results.abandoned(payload);
  }

  #takeResult(sent: Sent, reader: ReplyReader, row: number): void {
    const { probes } = this.#options.cluster;
    const value = reader.value(row);
    const [status, revision] = [reader.status[row]!, reader.revision[row]!];
    if (sent.hasSeveralGroups) violate('client-oracle', 'a transaction spans several groups');
    sent.results.replied(sent.payload, { status, revision, value: textIn(value, 0, value.length) });
    this.served++;
    probes.sometimes('transaction-condition-failed', status === STATUS.CONDITION_FAILED);
    if (status !== STATUS.VALUE) return;
    for (const [position, result] of decodeRows(value).entries()) {
      const { operation, key } = sent.commands[position]!;
      if (key !== undefined) this.#revisions.set(textIn(key, 0, key.length), result.revision);
      if (operation !== TX.SCAN || result.status !== STATUS.VALUE) continue;
      probes.sometimes('scan-continued', this.#cursor !== 0n);
      this.#cursor = decodePage(result.value).cursor;
    }
  }
}
