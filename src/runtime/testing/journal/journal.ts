/**
 * Records all inputs of one node's run, in order, as bytes.
 *
 *   start ─▶ { input | turn | scrape | answer }*      answer: a value that a port returned
 *
 * 1. A node depends only on its config, its inputs, its turns' clocks and its ports' answers:
 *    random words, free bytes, unsent bytes, the reader's counts. So the recording can replay it
 *    (replay.ts).
 * 2. An answer follows the start, input or turn during which the node asked for it. Between them, only
 *    a scrape of the metrics asks: for the reader's counts.
 * 3. Outputs are hashed, not recorded. The replay must produce the same digest.
 * 4. Memory is not an input: the port returns zeros.
 *
 * It proves that a daemon is deterministic. It grows without bound, so it does not suit long runs.
 */

import { createHash, type Hash } from 'node:crypto';
import type { NodeId } from '../../../base/units.ts';
import { latin1, latin1Bytes } from '../../../core/commands/arguments.ts';
import type { NodeConfig } from '../../../node/config.ts';
import type { NodeDriver, NodeEvent, NodePorts } from '../../../node/contract.ts';
import type { BlockingDiskPort } from '../../../ports/disk.ts';
import type { ReaderPort } from '../../../ports/reader.ts';
import type { ValuesPort } from '../../../ports/values.ts';
import { JournalWriter } from './bytes.ts';
import { writeEvent } from './events.ts';

export const RECORD = {
  START: 1,
  INPUT: 2,
  TURN: 3,
  ANSWER: 4,
  JSON_ANSWER: 5,
  SCRAPE: 6,
} as const;

export const JOURNAL_VERSION = 1;

/** Hashes a node's outputs, in order. */
export class OutputDigest {
  readonly #hash: Hash = createHash('sha256');
  #count = 0;

  note(name: string, numbers: readonly number[], bytes: readonly Uint8Array[]): void {
    this.#count++;
    this.#hash.update(`${name} ${numbers.join(' ')} ${bytes.map(({ length }) => length)}\n`);
    for (const one of bytes) this.#hash.update(one);
  }

  /** The number of outputs so far, and their hash. */
  value(): { readonly outputs: number; readonly sha256: string } {
    return { outputs: this.#count, sha256: this.#hash.copy().digest('hex') };
  }
}

/** Supplies or records a port's answer. */
export type Ask = <Answer extends number | object | null>(answer: () => Answer) => Answer;

/** Wraps the ports: `ask` supplies or records answers, and `digest` sees the outputs. */
export function tappedPorts(ports: NodePorts, ask: Ask, digest: OutputDigest): NodePorts {
  const { disk, net, memory, entropy, access } = ports;
  const { engine } = ports.scripts;
  return {
    memory,
    stemmers: ports.stemmers,
    reader:
      ask(() => (ports.reader ? 1 : 0)) === 1 ? tappedReader(ports.reader!, ask, digest) : null,
    access: {
      checkPasswords: (job, address) => access.checkPasswords(job, address),
      signToken: (...given) => ask(() => ({ text: access.signToken(...given) })).text,
      isTokenSigned: (...given) => ask(() => Number(access.isTokenSigned(...given))) === 1,
      report: (event, address) => access.report(event, address),
      closed: (client) => access.closed(client),
      limited: (limit, address) => access.limited(limit, address),
      usersChanged: (names) => access.usersChanged(names),
      audited:
        ask(() => Number(access.audited !== null)) === 1
          ? (group, record) => access.audited?.(group, record)
          : null,
      membersWithKey: (key) => ask(() => access.membersWithKey(key)),
      arePeersProtected: () => ask(() => Number(access.arePeersProtected())) === 1,
    },
    scripts: {
      log: (level, line) => ports.scripts.log(level, line),
      engine: {
        compile: (script) => engine.compile(script),
        load: (library) => engine.load(library),
        run: (run, host, out) => engine.run(run, host, out),
        get fuelUsed() {
          return engine.fuelUsed;
        },
        // It depends on the engine's cache, and decides where a turn ends.
        get localFuel() {
          return ask(() => engine.localFuel);
        },
      },
    },
    etcdFiles: {
      begin: (...given) => ports.etcdFiles?.begin(...given),
      supply: (file, values) => ports.etcdFiles?.supply(file, values),
      close: (file) => ports.etcdFiles?.close(file),
    },
    processFacts: () => ask(() => ports.processFacts?.() ?? null),
    entropy: { word: () => ask(() => entropy.word()) },
    disk: {
      freeBytes: () => ask(() => disk.freeBytes()),
      submit(ticket, operation) {
        const parts = operation.kind === 'write' ? operation.parts : [];
        const rest = operation.kind === 'write' ? { ...operation, parts: [] } : operation;
        digest.note(`disk ${JSON.stringify(rest)}`, [ticket], parts);
        disk.submit(ticket, operation);
      },
    },
    values: ask(() => (ports.values ? 1 : 0)) === 1 ? tappedValues(ports.values!, ask) : null,
    blockingDisk:
      ask(() => (ports.blockingDisk ? 1 : 0)) === 1
        ? tappedBlockingDisk(ports.blockingDisk!, ask, digest)
        : null,
    net: {
      keepsBytes: net.keepsBytes,
      unsentBytes: (connection) => ask(() => net.unsentBytes(connection)),
      sendPeer(target, frame) {
        digest.note('peer', [target], [frame]);
        net.sendPeer(target, frame);
      },
      sendNow: () => net.sendNow?.(),
      sendGossip(target, datagram) {
        digest.note('gossip', [target], [datagram]);
        net.sendGossip(target, datagram);
      },
      send(connection, bytes) {
        digest.note('send', [connection], [bytes]);
        net.send(connection, bytes);
      },
      askUnacknowledged(connection) {
        digest.note('ask', [connection], []);
        net.askUnacknowledged(connection);
      },
      pause(connection) {
        digest.note('pause', [connection], []);
        net.pause(connection);
      },
      resume(connection) {
        digest.note('resume', [connection], []);
        net.resume(connection);
      },
      close(connection, reset) {
        digest.note('close', [connection, Number(reset)], []);
        net.close(connection, reset);
      },
    },
  };
}

function tappedValues(values: ValuesPort | undefined, ask: Ask): ValuesPort {
  return {
    close: (file) => values?.close(file),
    readNow(file, offset, into) {
      const read = () => (values!.readNow(file, offset, into) ? latin1(into) : null);
      const text = ask(() => ({ text: read() })).text;
      if (text !== null) into.set(latin1Bytes(text));
      return text !== null;
    },
  };
}

function tappedBlockingDisk(
  disk: BlockingDiskPort,
  ask: Ask,
  digest: OutputDigest,
): BlockingDiskPort {
  return {
    lastSyncMicros: () => ask(() => disk.lastSyncMicros()),
    writeNow(write) {
      digest.note(`write now ${write.file}`, [write.offset], write.parts);
      return ask(() => ({ code: disk.writeNow(write) })).code;
    },
  };
}

/** The tables' addresses differ from run to run, so they are no output. */
function tappedReader(reader: ReaderPort, ask: Ask, digest: OutputDigest): ReaderPort {
  const noted = (name: 'revoke' | 'closeGate' | 'withdraw') => (): void => {
    digest.note(name, [], []);
    reader[name]();
  };
  return {
    revoke: noted('revoke'),
    closeGate: noted('closeGate'),
    withdraw: noted('withdraw'),
    takeCounts: () => ask(() => reader.takeCounts()),
    noteFoundKeys: (isWanted) => reader.noteFoundKeys(isWanted),
    takeFoundKeys: () => ask(() => Array.from(reader.takeFoundKeys() ?? [])),
    lend(connection, consumedBytes, terms) {
      digest.note(`lend ${JSON.stringify(terms)}`, [connection, consumedBytes], []);
      reader.lend(connection, consumedBytes, terms);
    },
    takeConfirmed: () => ask(() => reader.takeConfirmed()),
    setMandate(mandate) {
      digest.note(`mandate ${JSON.stringify(mandate)}`, [], []);
      reader.setMandate(mandate);
    },
    publish(permit) {
      const { end, wallOffset, ticket, appliedIndex, term, horizon, isLeader } = permit;
      digest.note(
        'publish',
        [end, wallOffset, ticket, appliedIndex, term, horizon, Number(isLeader)],
        [],
      );
      reader.publish(permit);
    },
  };
}

export class Journal {
  readonly #writer = new JournalWriter();
  readonly #sink: (bytes: Uint8Array) => void;
  readonly digest = new OutputDigest();
  /** The node is starting, or is in `input` or `turn`. */
  #isDriven = true;

  /** `sink` receives the recording in order, one chunk per turn. */
  constructor(sink: (bytes: Uint8Array) => void) {
    this.#sink = sink;
  }

  /** Builds a node on `ports` and records it from its first moment. */
  record<Driver extends NodeDriver>(
    config: NodeConfig,
    ports: NodePorts,
    newNode: (config: NodeConfig, ports: NodePorts) => Driver,
  ): { readonly node: Driver; readonly driver: NodeDriver } {
    const writer = this.#writer;
    writer.u8(RECORD.START).u32(JOURNAL_VERSION).text(encodeConfig(config));
    const ask: Ask = (answer) => {
      const value = answer();
      if (!this.#isDriven && typeof value !== 'number') writer.u8(RECORD.SCRAPE);
      if (typeof value === 'number') writer.u8(RECORD.ANSWER).number(value);
      else writer.u8(RECORD.JSON_ANSWER).text(JSON.stringify(value));
      return value;
    };
    const node = newNode(config, tappedPorts(ports, ask, this.digest));
    this.#isDriven = false;
    return { node, driver: this.#recorded(node) };
  }

  #drive(work: () => void): void {
    this.#isDriven = true;
    work();
    this.#isDriven = false;
  }

  #recorded(node: NodeDriver): NodeDriver {
    const writer = this.#writer;
    return {
      input: (event: NodeEvent) => {
        writeEvent(writer.u8(RECORD.INPUT), event);
        this.#drive(() => node.input(event));
      },
      turn: (now, wall, micros = now * 1000) => {
        writer.u8(RECORD.TURN).number(now).number(wall).number(micros);
        this.#drive(() => node.turn(now, wall, micros));
        this.#sink(writer.take());
      },
      canWait: (completion) => node.canWait?.(completion) === true,
      deadline: () => node.deadline(),
    };
  }
}

function encodeConfig(config: NodeConfig): string {
  return JSON.stringify({ ...config, addresses: [...config.addresses] });
}

export function decodeConfig(text: string): NodeConfig {
  const config = JSON.parse(text) as Omit<NodeConfig, 'addresses'> & {
    readonly addresses: readonly [NodeId, string][];
  };
  return { ...config, addresses: new Map(config.addresses) };
}
