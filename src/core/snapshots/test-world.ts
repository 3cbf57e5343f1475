/** Several test nodes, a clock, and a network that loses, duplicates and reorders messages. */

import { concatBytes } from '../../base/bytes.ts';
import { newPrng, nextBelow, nextChance, type Prng } from '../../base/prng.ts';
import { type LogIndex, logIndex, millis, term } from '../../base/units.ts';
import type { Member } from '../types.ts';
import type { SnapshotsEvent } from './event.ts';
import type { SentSnapshot, SnapshotsOut } from './out.ts';
import type { SnapshotsConfig } from './state.ts';
import { snapshots } from './step.ts';
import { bodyOf, member, SMALL, TestNode } from './test-node.ts';

interface Letter {
  readonly from: Member;
  readonly to: Member;
  readonly type: number;
  readonly body: Uint8Array;
  readonly at: number;
}

/** Network conditions. Rates are per thousand messages. */
export interface Weather {
  readonly lossPermille: number;
  readonly repeatPermille: number;
  readonly delayMsMax: number;
  /** A link's bandwidth. It carries one message at a time. */
  readonly bytesPerMs: number;
}

export const CALM: Weather = {
  lossPermille: 0,
  repeatPermille: 0,
  delayMsMax: 0,
  bytesPerMs: Number.POSITIVE_INFINITY,
};
export const STORM: Weather = {
  ...CALM,
  lossPermille: 150,
  repeatPermille: 150,
  delayMsMax: 120,
};

/** The node state around the machine. */
interface Station {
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
  readonly stations = new Map<number, Station>();
  readonly sent: SentSnapshot[] = [];
  weather: Weather;
  letters: Letter[] = [];
  /** When each link is free again, by sender and receiver. */
  readonly #freeAt = new Map<string, number>();
  /** Every message ever sent. */
  readonly posted: Letter[] = [];
  now = 0;

  constructor(seed: number, weather: Weather = CALM, config: SnapshotsConfig = SMALL) {
    this.prng = newPrng([seed]);
    this.weather = weather;
    for (const id of [1, 2, 3, 4]) this.#add(new TestNode(id, config));
  }

  at(id: number): Station {
    return this.stations.get(id)!;
  }

  #add(node: TestNode): void {
    const station: Station = {
      node,
      commitIndex: logIndex(0),
      currentTerm: 3,
      content: null,
      isUp: true,
      diskPerTick: 4,
      todo: [],
    };
    this.stations.set(node.self.id, station);
    node.observe = (out) => this.#heed(station, out);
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

  #heed(station: Station, out: SnapshotsOut): void {
    for (const { to, type, parts } of out.messages) {
      this.#post({ from: station.node.self, to, type, body: bodyOf(parts), at: this.now });
    }
    this.sent.push(...out.sent);
    const { received, loadDone } = out;
    if (received !== null) {
      const { index } = received.meta;
      const isNews = index > station.commitIndex;
      station.todo.push(isNews ? { kind: 'load', index } : { kind: 'rejected', index });
    }
    if (loadDone !== null && station.node.state.receipt?.identity.index === loadDone.index) {
      if (loadDone.failure !== null) throw new Error(loadDone.failure.detail);
      station.commitIndex = loadDone.index;
      station.content = concatBytes(station.node.loaded);
      station.todo.push({ kind: 'installed', index: loadDone.index });
    }
  }

  #post(letter: Letter): void {
    const { lossPermille, repeatPermille, delayMsMax } = this.weather;
    this.posted.push(letter);
    const copies = nextChance(this.prng, repeatPermille, 1_000) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      if (nextChance(this.prng, lossPermille, 1_000)) continue;
      const delay = nextBelow(this.prng, delayMsMax + 1);
      this.letters.push({ ...letter, at: this.#carry(letter) + delay });
    }
  }

  #carry({ from, to, body }: Letter): number {
    const link = `${from.id} ${to.id}`;
    const begin = Math.max(this.now, this.#freeAt.get(link) ?? 0);
    const end = begin + body.length / this.weather.bytesPerMs;
    this.#freeAt.set(link, end);
    return end;
  }

  /** Stalls all links for `forMs`. */
  standStill(forMs: number): void {
    this.letters = this.letters.map((letter) => ({ ...letter, at: letter.at + forMs }));
    for (const [link, at] of this.#freeAt) this.#freeAt.set(link, Math.max(at, this.now) + forMs);
  }

  /** One tick: delivers due messages, then runs disks, then timers. */
  tick(): void {
    this.now += TICK_MS;
    const due = this.letters.filter((letter) => letter.at < this.now);
    this.letters = this.letters.filter((letter) => letter.at >= this.now);
    for (const letter of due) this.deliver(letter);
    for (const station of this.stations.values()) {
      if (!station.isUp) continue;
      const { node } = station;
      node.now = millis(this.now);
      for (let done = 0; done < station.diskPerTick; done++) {
        node.stepDisk(true);
        while (station.todo.length > 0) node.step(station.todo.shift()!);
      }
      if (this.now >= snapshots.deadline(node.state)) node.step({ kind: 'tick' });
    }
  }

  deliver({ from, to, type, body }: Letter): void {
    const station = this.stations.get(to.id)!;
    if (!station.isUp) return;
    const { commitIndex, currentTerm } = station;
    station.node.now = millis(this.now);
    station.node.step({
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
