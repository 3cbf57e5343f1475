/**
 * Drives the simulated cluster from Node's event loop.
 *
 * Each event from outside is one synchronous step: the clock catches up, the event takes effect, all
 * requests that can run do so, and the output is written.
 */
import { type Duplex, duplexPair } from 'node:stream';
import type { Failure } from '../base/errors.ts';
import type { NodeId } from '../base/units.ts';
import { runControl } from './controls.ts';
import { clearRealTimeout, realTimeout } from './host-clock.ts';
import { Relay, type RelayOptions } from './relay.ts';
import { Run, type RunOptions } from './run.ts';
import type { Status } from './types.ts';

/** Fake timers move without notice, so a stopped clock looks at them this often. */
const POLL_MS = 20;

export interface Addresses {
  /** It leads to the leader. */
  readonly shared: string;
  /** One for each node, from node 1 on. */
  readonly own: readonly string[];
  /** Whether other machines can reach the ports. */
  readonly isExposed: boolean;
}

export class Cluster {
  run: Run;
  readonly addresses: Addresses;
  readonly #options: RunOptions;
  /** The relays that may have a request or output. */
  readonly #awake = new Set<Relay>();
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: RunOptions, addresses: Addresses) {
    this.#options = options;
    this.addresses = addresses;
    this.run = new Run(options, addresses.shared);
    this.step(() => {});
  }

  /** Serves a client's stream. `first`: the bytes that were already read from it. */
  attach(options: RelayOptions, first: Uint8Array | null = null): void {
    const relay = new Relay(options, (woken) => this.#awake.add(woken));
    const on = (event: () => void): void =>
      this.step(() => {
        event();
        this.#awake.add(relay);
      });
    options.stream
      .on('data', (chunk: Buffer) => on(() => relay.receive(chunk)))
      .on('end', () => on(() => relay.endInput()))
      .on('error', () => {})
      // A request that is held back is already on its way, so it still arrives.
      .on('close', () => on(() => (relay.isHeld ? relay.endInput() : relay.close())));
    if (first !== null) on(() => relay.receive(first));
  }

  /** Connects a client inside the process, which meets faults like any other. Returns its end. */
  openLocal(options: Omit<RelayOptions, 'stream'>): Duplex {
    const [near, far] = duplexPair();
    near.on('close', () => far.destroy()).on('end', () => near.destroy());
    far.on('close', () => near.destroy());
    this.attach({ ...options, stream: far });
    return near;
  }

  control(words: readonly string[]): string | Failure {
    let result: string | Failure = { code: 'UNAVAILABLE', detail: 'the test cluster has stopped' };
    this.step(() => {
      result = runControl(this, words);
    });
    return result;
  }

  reset(options: Partial<RunOptions>): void {
    for (const relay of this.run.relays) relay.close();
    this.run = new Run({ ...this.#options, ...options }, this.addresses.shared);
  }

  status(): Status {
    const { nodes, options, faults, clock } = this.run;
    const stateOf = (id: NodeId) =>
      nodes.state(id) === null ? 'stopped' : nodes.isolated.has(id) ? 'isolated' : 'running';
    return {
      seed: options.seed,
      clock: clock.mode,
      timeMs: nodes.nowMs,
      leader: nodes.leader(),
      nodes: nodes.ids.map((id, at) => ({
        id,
        state: stateOf(id),
        address: this.addresses.own[at]!,
      })),
      faults: faults.kinds,
      waitingFaults: faults.orders.reduce((sum, { times }) => sum + times, 0),
    };
  }

  step(event: () => void): void {
    if (this.#isClosed) return;
    this.run.advance(this.run.clock.take());
    event();
    this.#serveRelays();
    clearRealTimeout(this.#timer);
    const waitMs = Math.max(1, Math.min(POLL_MS, this.run.idleMs()));
    this.#timer = realTimeout(() => this.step(() => {}), waitMs).unref();
  }

  close(): void {
    this.#isClosed = true;
    clearRealTimeout(this.#timer);
  }

  #serveRelays(): void {
    const served = new Set<Relay>();
    do {
      // A set's iterator also visits what is added meanwhile.
      for (const relay of this.#awake) {
        this.#awake.delete(relay);
        served.add(relay);
        this.#serveRelay(relay);
      }
      this.run.release();
      this.run.nodes.settle();
    } while (this.#awake.size > 0);
    for (const relay of served) {
      relay.flush();
      if (relay.isClosed) this.run.relays.delete(relay);
      // Its node may finish the request without output.
      else if (relay.isBusy) this.#awake.add(relay);
    }
  }

  #serveRelay(relay: Relay): void {
    for (let request = relay.next(); request !== null; request = relay.next()) {
      const { control } = request;
      if (control === null) this.run.serve(relay, request);
      else relay.toClient(control.reply(runControl(this, control.words)));
    }
  }
}
