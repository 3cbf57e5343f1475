/**
 * A Redis client that sends long words slowly, and one that reads them at any node (ADR 0132). Between two
 * slices of a request, the client may vanish, or its node or the leader may crash.
 *
 * 1. A reader sees the whole value of one write. That is the last one that was acknowledged before the read, a later one,
 *    or one whose outcome is unknown. It is never one that was refused, or not sent to its end.
 * 2. Both keys of a write get its value together.
 * 3. In the end no store has pieces, so the quota counts only the keys.
 */
import type { NodeId } from '../../../src/base/units.ts';
import {
  encodeCommands,
  RespReader,
  type RespReply,
  textOf,
} from '../../../src/core/protocol/resp/client.ts';
import { IDLE_FACTOR } from '../../../src/node/routing/stager.ts';
import { violate } from '../../check/online/violate.ts';
import { stagedParts } from '../../check/protocols/pieces.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { Caller } from './caller.ts';

const PIECES_EVENT = eventKind('pieces');
const PATIENCE_US = 8_000_000;
const [STRING, HASH] = ['{pieces}string', '{pieces}hash'];

/** Each gives both keys the value. */
// biome-ignore format: a table
const REQUESTS: readonly ((value: string) => string[][])[] = [
  (value) => [['MULTI'], ['SET', STRING, value], ['HSET', HASH, 'f', value], ['EXEC']],
  (value) => [['MULTI'], ['HSET', HASH, 'g', value, 'f', value], ['MSET', `${STRING}2`, value, STRING, value], ['EXEC']],
  (value) => [['MULTI'], ['SET', STRING, ''], ['APPEND', STRING, value], ['HSET', HASH, 'f', value], ['SETNX', STRING, value], ['EXEC']],
  (value) => [['MULTI'], ['GETSET', STRING, value], ['EVAL', FAMILY.call.source, '1', HASH, 'HSET', HASH, 'f', value], ['EXEC']],
];

interface Write {
  readonly value: string;
  state: 'sending' | 'sent' | 'acknowledged' | 'refused';
  wasRead: boolean;
}

interface Writer {
  readonly node: NodeId;
  readonly connection: ClientConnection;
  /** The running write, its bytes that are still to be sent, and the replies that it still gets. */
  write: Write | null;
  unsent: Uint8Array;
  replies: number;
  activeUs: number;
}

export class PieceClients {
  /** Asks the nemesis for a crash, and returns whether there was one. */
  crash: (node: NodeId, stream: Stream) => boolean = () => false;
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  readonly #writes: Write[] = [];
  #writer: Writer | null = null;
  #reader: Caller | null = null;
  #isOver = false;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('pieces:clients');
  }

  start(meanMs = this.#stream.pick([30, 100])): void {
    const { scheduler } = this.#scenario.world;
    recur({ scheduler, kind: PIECES_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.#isOver) return 'over';
      this.#stepWriter();
      if (this.#stream.permille(300)) this.#stepReader();
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    this.#writer?.connection.close(false);
    this.#reader?.disconnect();
  }

  /** Rule 3. The pieces of a node that has crashed must expire. */
  finish(isLive: boolean): void {
    if (!isLive) return;
    const scenario = this.#scenario;
    // A node that is cut off for good applies no expiry.
    const isClean = () =>
      scenario.reachable.every((id) =>
        (scenario.cluster.node(id)?.state.groups ?? []).every(
          ({ store }) => stagedParts(store) === 0,
        ),
      );
    const idleMs = IDLE_FACTOR * scenario.knobs.redeliverMs;
    const limit = { ms: idleMs + scenario.cluster.config.livenessMsMax, stepUs: 100_000 };
    if (isClean()) return;
    scenario.until(isClean, limit, 'pieces stay although their clients have gone');
    scenario.cluster.probes.sometimes('pieces-expired', true);
    scenario.convergeReachable(100_000, 'the nodes do not converge after pieces have expired');
  }

  #stepWriter(): void {
    const [writer, stream] = [this.#writer, this.#stream];
    if (writer === null || writer.connection.isClosed) this.#connect();
    else if (this.#scenario.nowUs() - writer.activeUs > PATIENCE_US) writer.connection.close(false);
    else if (!writer.connection.isOpen) return;
    else if (writer.write === null) this.#begin(writer);
    else if (writer.unsent.length > 0) {
      this.#disturb(writer);
      if (writer.connection.isClosed) return;
      const bytes = stream.between(1, 2 * writer.write.value.length);
      writer.connection.send(writer.unsent.slice(0, bytes));
      writer.unsent = writer.unsent.subarray(bytes);
      if (writer.unsent.length === 0) writer.write.state = 'sent';
    }
  }

  #disturb({ node, connection }: Writer): void {
    const [scenario, stream] = [this.#scenario, this.#stream];
    const { probes } = scenario.cluster;
    const group = scenario.groupOf(STRING);
    const leader = scenario.leader(group);
    if (leader === null || stagedParts(scenario.replica(leader, group)!.store) === 0) return;
    const draw = stream.below(30);
    if (draw < 2) connection.close(draw === 0);
    probes.sometimes('pieces-client-gone', draw < 2);
    probes.sometimes('pieces-node-crashed', draw === 2 && this.crash(node, stream.fork()));
    const hitsLeader = draw > 2 && draw < 5 && leader !== node;
    probes.sometimes('pieces-leader-crashed', hitsLeader && this.crash(leader, stream.fork()));
  }

  #connect(): void {
    const node = this.#stream.pick(this.#scenario.reachable);
    const reader = new RespReader();
    const connection = this.#scenario.world.net.connect(node, 'pieces', {
      received: (bytes) => {
        for (const reply of reader.receive(bytes)) this.#answered(writer, reply);
      },
    });
    const activeUs = this.#scenario.nowUs();
    const unsent = new Uint8Array(0);
    const writer: Writer = { node, connection, write: null, unsent, replies: 0, activeUs };
    this.#writer = writer;
  }

  #begin(writer: Writer): void {
    const length = this.#stream.pick([65, 128, 200, 700, 3_000]);
    let value = '';
    while (value.length < length) value += `${this.#writes.length}@${value.length} `;
    const commands = this.#stream.pick(REQUESTS)(value.slice(0, length));
    writer.write = { value: value.slice(0, length), state: 'sending', wasRead: false };
    writer.unsent = encodeCommands(commands);
    writer.replies = commands.length;
    writer.activeUs = this.#scenario.nowUs();
    this.#writes.push(writer.write);
  }

  #answered(writer: Writer, reply: RespReply): void {
    const { write } = writer;
    if (write === null) violate('delivery', 'a piece has got a reply');
    if (--writer.replies > 0) return;
    writer.write = null;
    const error = reply.kind === '-' ? textOf(reply)! : null;
    if (error?.startsWith('UNCERTAIN') === true) return;
    write.state = error === null ? 'acknowledged' : 'refused';
    this.#scenario.cluster.probes.sometimes('pieces-committed', error === null);
    if (error !== null && write.wasRead) violate('linearizable', `a value was read after ${error}`);
    // The refusal of a long word comes before its end.
    if (writer.unsent.length > 0) writer.connection.close(false);
  }

  #stepReader(): void {
    const [reader, scenario] = [this.#reader, this.#scenario];
    if (reader === null || reader.isOver)
      this.#reader = new Caller(scenario, this.#stream.pick(scenario.reachable), 'pieces');
    else if (reader.isOverdue || this.#stream.permille(100)) reader.disconnect();
    else if (reader.isIdle) {
      const floor = this.#writes.findLastIndex(({ state }) => state === 'acknowledged');
      const commands = [['MULTI'], ['GET', STRING], ['HGET', HASH, 'f'], ['EXEC']];
      reader.sendAll(commands, ([name], { kind, items }) => {
        if (name === 'EXEC' && kind === '*') this.#check(floor, items.map(textOf));
      });
    }
  }

  /** Rules 1 and 2. `floor` is the number of the last write that was acknowledged before the read. */
  #check(floor: number, [string = null, field]: readonly (string | null)[]): void {
    if (string !== field)
      violate('linearizable', `the string is ${string}, and the field ${field}`);
    if (string === null && floor < 0) return;
    const number = Number.parseInt(string ?? '', 10);
    const write = this.#writes[number];
    if (write?.value !== string) violate('linearizable', `nobody has written ${string}`);
    if (write.state !== 'sent' && (write.state !== 'acknowledged' || number < floor))
      violate('linearizable', `write ${number} is read after ${floor}, and is ${write.state}`);
    write.wasRead = true;
  }
}
