/** Several test nodes, a clock, and a network that loses, duplicates and reorders messages. */

import { concatBytes } from '../../../base/bytes.ts';
import { newPrng, nextBelow, type Prng } from '../../../base/prng.ts';
import { nextChance } from '../../../base/testing/chance.ts';
import { type LogIndex, logIndex, millis, term } from '../../../base/units.ts';
import type { Member } from '../../types.ts';
import type { SnapshotsEvent } from '../event.ts';
import type { SentSnapshot, SnapshotsOut } from '../out.ts';
import type { SnapshotsConfig } from '../state.ts';
import { snapshots } from '../step.ts';
import { bodyOf, member, SMALL, TestNode } from './node.ts';

interface Packet {
  readonly from: Member;
  readonly to: Member;
  readonly type: number;
  readonly body: Uint8Array;
  readonly at: number;
}

/** Network conditions. Rates are per thousand messages. */
export interface NetworkConditions {
  readonly lossPermille: number;
  readonly repeatPermille: number;
  readonly delayMsMax: number;
  /** A link's bandwidth. It carries one message at a time. */
  readonly bytesPerMs: number;
}

export const RELIABLE: NetworkConditions = {
  lossPermille: 0,
  repeatPermille: 0,
  delayMsMax: 0,
  bytesPerMs: Number.POSITIVE_INFINITY,
};
export const LOSSY: NetworkConditions = {
  ...RELIABLE,
  lossPermille: 150,
  repeatPermille: 150,
  delayMsMax: 120,
};

/** The node state around the machine. */
interface Host {
  readonly node: TestNode;
  commitIndex: LogIndex;
  currentTerm: number;
  /** Content installed last. */
  content: Uint8Array | null;
  isUp: boolean;
  /** Disk operations it may do in one tick. */
  diskPerTick: number;
  /** What the machine reported, to be acted on after its step. */
  readonly todo: SnapshotsEvent[];
}

const TICK_MS = 10;

export class TestWorld {
  readonly prng: Prng;
  readonly hosts = new Map<number, Host>();
  readonly sent: SentSnapshot[] = [];
  network: NetworkConditions;
  packets: Packet[] = [];
  /** When each link is free again, by sender and receiver. */
  readonly #freeAt = new Map<string, number>();
  /** Every message ever sent. */
  readonly posted: Packet[] = [];
  now = 0;

  constructor(
    seed: number,
    network: NetworkConditions = RELIABLE,
    config: SnapshotsConfig = SMALL,
  ) {
    this.prng = newPrng([seed]);
    this.network = network;
    for (const id of [1, 2, 3, 4]) this.#add(new TestNode(id, config));
  }

  at(id: number): Host {
    return this.hosts.get(id)!;
  }

  #add(node: TestNode): void {
    const host: Host = {
      node,
      commitIndex: logIndex(0),
      currentTerm: 3,
      content: null,
      isUp: true,
      diskPerTick: 4,
      todo: [],
    };
    this.hosts.set(node.self.id, host);
    node.observe = (out) => this.#handleOutbox(host, out);
    node.open(0);
  }

  /** The node loses its memory, and what its disk had not synced. */
  crash(id: number, mark: number): void {
    const { node, todo } = this.at(id);
    node.disk.crash('mix');
    todo.length = 0;
    node.restart(mark);
    if (mark > 0) node.load(mark);
  }

  #handleOutbox(host: Host, out: SnapshotsOut): void {
    for (const { to, type, parts } of out.messages) {
      this.#post({ from: host.node.self, to, type, body: bodyOf(parts), at: this.now });
    }
    this.sent.push(...out.sent);
    const { received, loadDone } = out;
    if (received !== null) {
      const { index } = received.meta;
      const isNewer = index > host.commitIndex;
      host.todo.push(isNewer ? { kind: 'load', index } : { kind: 'rejected', index });
    }
    if (loadDone !== null && host.node.state.receiving?.identity.index === loadDone.index) {
      if (loadDone.failure !== null) throw new Error(loadDone.failure.detail);
      host.commitIndex = loadDone.index;
      host.content = concatBytes(host.node.loaded);
      host.todo.push({ kind: 'installed', index: loadDone.index });
    }
  }

  #post(packet: Packet): void {
    const { lossPermille, repeatPermille, delayMsMax } = this.network;
    this.posted.push(packet);
    const copies = nextChance(this.prng, repeatPermille, 1_000) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      if (nextChance(this.prng, lossPermille, 1_000)) continue;
      const delay = nextBelow(this.prng, delayMsMax + 1);
      this.packets.push({ ...packet, at: this.#carry(packet) + delay });
    }
  }

  #carry({ from, to, body }: Packet): number {
    const link = `${from.id} ${to.id}`;
    const begin = Math.max(this.now, this.#freeAt.get(link) ?? 0);
    const end = begin + body.length / this.network.bytesPerMs;
    this.#freeAt.set(link, end);
    return end;
  }

  /** Stalls all links for `forMs`. */
  stall(forMs: number): void {
    this.packets = this.packets.map((packet) => ({ ...packet, at: packet.at + forMs }));
    for (const [link, at] of this.#freeAt) this.#freeAt.set(link, Math.max(at, this.now) + forMs);
  }

  /** One tick: delivers due messages, then runs disks, then timers. */
  tick(): void {
    this.now += TICK_MS;
    const due = this.packets.filter((packet) => packet.at < this.now);
    this.packets = this.packets.filter((packet) => packet.at >= this.now);
    for (const packet of due) this.deliver(packet);
    for (const host of this.hosts.values()) {
      if (!host.isUp) continue;
      const { node } = host;
      node.now = millis(this.now);
      for (let done = 0; done < host.diskPerTick; done++) {
        node.stepDisk(true);
        while (host.todo.length > 0) node.step(host.todo.shift()!);
      }
      if (this.now >= snapshots.deadline(node.state)) node.step({ kind: 'tick' });
    }
  }

  deliver({ from, to, type, body }: Packet): void {
    const host = this.hosts.get(to.id)!;
    if (!host.isUp) return;
    const { commitIndex, currentTerm } = host;
    host.node.now = millis(this.now);
    host.node.step({
      kind: 'message',
      from,
      type,
      body,
      commitIndex,
      term: term(currentTerm),
    });
  }

  /** Node 1 requests a transfer to each of `targets` at every heartbeat, until `isDone`. */
  serve(targets: readonly number[], isDone: () => boolean, msMax = 60_000): void {
    const end = this.now + msMax;
    while (!isDone()) {
      if (this.now >= end) throw new Error('the transfer does not end');
      if (this.now % 50 === 0) this.ask(targets);
      this.tick();
    }
  }

  ask(targets: readonly number[]): void {
    const { node, currentTerm } = this.at(1);
    for (const id of targets) {
      if (!this.isInstalled(id)) node.send(member(id), term(currentTerm));
    }
  }

  isInstalled(id: number): boolean {
    return this.sent.some(({ to, isInstalled }) => to.id === id && isInstalled);
  }
}
