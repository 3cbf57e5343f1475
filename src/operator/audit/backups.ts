/**
 * Records who takes a backup.
 *
 * 1. A tool reads one snapshot of each group, and opens a log again after each interruption. So a node
 *    records a caller's snapshots once until it reads a group again, and its logs once an hour.
 * 2. A cluster that takes no writes needs a backup most. If the record fails, the node logs that and
 *    serves the read. For a minute it then waits for no further record.
 */

import { remember } from '../../base/lists.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { DaemonLog } from '../../runtime/log/log.ts';
import type { Host } from '../host.ts';
import { type Actor, hostOf } from '../http/callers.ts';
import type { TrailWriter } from './trail.ts';

const ROUND_MS = 3_600_000;
const ROUNDS_MAX = 256;
const IMPATIENT_MS = 60_000;

type Read = 'SNAPSHOT' | 'LOG';

interface Round {
  readonly endsAt: number;
  readonly groups: Set<number>;
  readonly recorded: Promise<void>;
}

export class BackupNotes {
  readonly #trail: Pick<TrailWriter, 'note'>;
  readonly #clock: Clock;
  readonly #log: DaemonLog;
  /** By what is read, user and host. The oldest is first. */
  readonly #rounds = new Map<string, Round>();
  #impatientUntil = 0;

  constructor(trail: Pick<TrailWriter, 'note'>, host: Pick<Host, 'clock' | 'log'>) {
    this.#trail = trail;
    this.#clock = host.clock;
    this.#log = host.log;
  }

  async record(caller: Actor, what: Read, group: number): Promise<void> {
    const name = `${what} ${caller.user.name} ${hostOf(caller)}`;
    const now = this.#clock.now();
    let round = this.#rounds.get(name);
    if (!round || now >= round.endsAt || (what === 'SNAPSHOT' && round.groups.has(group))) {
      round = {
        endsAt: now + ROUND_MS,
        groups: new Set(),
        recorded: this.#write(caller, what, name),
      };
      remember(this.#rounds, [name, round], ROUNDS_MAX);
    }
    round.groups.add(group);
    if (now >= this.#impatientUntil) await round.recorded;
  }

  async #write(caller: Actor, what: Read, name: string): Promise<void> {
    if ((await this.#trail.note(caller, 'backup', ['READ', what])) === null) return;
    this.#rounds.delete(name);
    this.#impatientUntil = this.#clock.now() + IMPATIENT_MS;
    const { user, address } = caller;
    const line = {
      component: 'http',
      event: 'backup.unrecorded',
      user: user.name,
      address,
    } as const;
    this.#log.warn(line, `the audit trail cannot record that ${user.name} takes a backup`);
  }
}
