/**
 * Supervises helpers: detects failures, reopens after a back-off, and abandons those that keep
 * failing.
 *
 * 1. A reported failure counts only while the helper runs. Errors during closing or reopening
 *    belong to that failure.
 * 2. Some failures are silent, so each helper is also polled.
 * 3. Each change is logged. `abandoned` decides what the loss of a helper means for the node.
 */
import { assert } from '../../base/assert.ts';
import { type Millis, millis } from '../../base/units.ts';
import type { HelperState } from '../../node/charts/supervision.ts';
import {
  beginRestart,
  helperFailed,
  helperOpened,
  newSupervised,
  type Supervised,
  stopHelper,
} from '../../node/lifecycle/supervision.ts';
import type { Clock } from '../clock.ts';
import type { Component, DaemonLog } from '../log/log.ts';
import type { Helper, HelperName } from './contract.ts';

const LOOK_MS = 1000;

const COMPONENTS: Record<HelperName, Component> = {
  disk: 'disk',
  'net-thread': 'net',
  clients: 'net',
  peers: 'net',
  gossip: 'net',
  http: 'http',
};

export interface SupervisorOptions {
  readonly helpers: readonly Helper[];
  readonly clock: Clock;
  /** A random integer, for back-off jitter. */
  readonly chance: () => number;
  readonly log: DaemonLog;
  /** A helper is down for good. */
  readonly abandoned: (helper: Helper, reason: string) => void;
}

export interface HelperStatus {
  readonly name: HelperName;
  readonly state: HelperState;
  readonly isVital: boolean;
  readonly restarts: number;
  /** The system's error; null: it has not failed. */
  readonly lastFailure: string | null;
}

interface Row {
  readonly helper: Helper;
  readonly supervised: Supervised;
  lastFailure: string | null;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #rows: readonly Row[];
  #cancelLook: () => void;

  /** The helpers are open. */
  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#rows = options.helpers.map((helper) => {
      const supervised = newSupervised(helper.policy);
      helperOpened(supervised);
      return { helper, supervised, lastFailure: null };
    });
    this.#cancelLook = options.clock.after(LOOK_MS, () => this.#look());
  }

  /** In the order of `options.helpers`. */
  statuses(): readonly HelperStatus[] {
    return this.#rows.map(({ helper, supervised, lastFailure }) => ({
      name: helper.name,
      state: supervised.lifecycle.state,
      isVital: helper.isVital,
      restarts: supervised.restarts,
      lastFailure,
    }));
  }

  /** Reports that a helper has stopped working. */
  failed(name: HelperName, error: unknown): void {
    const row = this.#rows.find(({ helper }) => helper.name === name);
    assert(row !== undefined, 'internal', 'unknown helper');
    if (row.supervised.lifecycle.state === 'running') this.#failed(row, reasonOf(error));
  }

  /** Stops supervising these helpers. */
  stop(names: readonly HelperName[]): void {
    for (const { helper, supervised } of this.#rows) {
      if (names.includes(helper.name)) stopHelper(supervised);
    }
  }

  /** Stops all supervision. */
  stopAll(): void {
    this.#cancelLook();
    for (const { supervised } of this.#rows) stopHelper(supervised);
  }

  #look(): void {
    this.#cancelLook = this.#options.clock.after(LOOK_MS, () => this.#look());
    for (const { helper } of this.#rows) {
      if (!helper.isUp()) this.failed(helper.name, 'found closed');
    }
  }

  #failed(row: Row, reason: string): void {
    const { helper, supervised } = row;
    row.lastFailure = reason;
    helper.close();
    if (helperFailed(supervised, this.#now(), this.#options.chance()) === 'down') {
      this.#abandoned(row, reason);
      return;
    }
    const inMs = supervised.dueAt - this.#now();
    const line = { ...headOf(helper, 'helper.failed'), reason, inMs };
    this.#options.log.warn(line, `${helper.name} failed: ${reason}; retrying in ${inMs} ms`);
    this.#plan(row);
  }

  #abandoned({ helper, supervised }: Row, reason: string): void {
    const failures = supervised.failures.length;
    const line = { ...headOf(helper, 'helper.down'), reason, failures };
    const remains = helper.isVital ? 'the node stops' : 'the node goes on without it';
    this.#options.log.error(line, `${helper.name} failed permanently: ${reason}; ${remains}`);
    this.#options.abandoned(helper, reason);
  }

  #plan(row: Row): void {
    const { clock } = this.#options;
    const delayMs = Math.max(1, row.supervised.dueAt - this.#now());
    clock.after(delayMs, () => {
      if (beginRestart(row.supervised, this.#now())) this.#restart(row);
      else if (row.supervised.lifecycle.state === 'backing-off') this.#plan(row);
    });
  }

  #restart(row: Row): void {
    const { helper } = row;
    assert(helper.reopen !== null, 'internal', 'this helper cannot be restarted');
    helper.reopen().then(
      () => this.#reopened(row),
      (error: unknown) => {
        if (row.supervised.lifecycle.state === 'restarting') this.#failed(row, reasonOf(error));
      },
    );
  }

  /** It may have been stopped while it was being opened. */
  #reopened({ helper, supervised }: Row): void {
    if (supervised.lifecycle.state !== 'restarting') {
      helper.close();
      return;
    }
    helperOpened(supervised);
    const { restarts } = supervised;
    const line = { ...headOf(helper, 'helper.restarted'), restarts };
    this.#options.log.info(line, `${helper.name} works again`);
  }

  #now(): Millis {
    return millis(Math.floor(this.#options.clock.now()));
  }
}

const headOf = ({ name }: Helper, event: string) => ({
  component: COMPONENTS[name],
  event,
  helper: name,
});

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return (error as NodeJS.ErrnoException).code ?? error.message;
}
