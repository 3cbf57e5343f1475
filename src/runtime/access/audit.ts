/** Logs failed logins, refusals and changes of users. */
import type { AccessEvent } from '../../core/access/events.ts';
import type { Clock } from '../clock.ts';
import type { DaemonLog } from '../log/log.ts';

/** Each kind of refusal gets at most this many lines in a period. The next line counts the rest. */
const LINES_MAX = 20;
const PERIOD_MS = 10_000;
const NAMES_SHOWN_MAX = 20;

type Kind = AccessEvent['kind'];
export type Audited = Omit<AccessEvent, 'connection'>;

function messageOf({ kind, user, what }: Audited): string {
  switch (kind) {
    case 'login-failed':
      return `a login as ${user} has failed`;
    case 'login-missing':
      return `refused ${what}: the connection is not logged in`;
    case 'forbidden':
      return `refused ${what}: user ${user} lacks the right`;
    case 'revoked':
      return `logged out a connection: user ${user} is removed or turned off`;
    case 'change-requested':
      return `user ${user} asks for: ${what}`;
  }
}

export class Audit {
  readonly #log: DaemonLog;
  readonly #clock: Clock;
  readonly #periods = new Map<Kind, { endsAt: number; lines: number; omitted: number }>();

  constructor(log: DaemonLog, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  report(event: Audited, address: string): void {
    const { kind, user } = event;
    const line = { component: 'node', event: `access.${kind}`, user, address } as const;
    if (kind === 'change-requested') {
      this.#log.info(line, messageOf(event));
      return;
    }
    const omitted = this.#admit(kind);
    if (omitted !== null) this.#log.warn({ ...line, omitted }, messageOf(event));
  }

  usersChanged(names: readonly string[]): void {
    const users = names.slice(0, NAMES_SHOWN_MAX).join(', ');
    const more =
      names.length > NAMES_SHOWN_MAX ? ` and ${names.length - NAMES_SHOWN_MAX} more` : '';
    this.#log.info(
      { component: 'node', event: 'access.applied' },
      `applied users: ${users}${more}`,
    );
  }

  /** The number of lines that were left out before this one. Null: leave it out too. */
  #admit(kind: Kind): number | null {
    const now = this.#clock.now();
    const period = this.#periods.get(kind) ?? { endsAt: 0, lines: 0, omitted: 0 };
    this.#periods.set(kind, period);
    if (now >= period.endsAt) Object.assign(period, { endsAt: now + PERIOD_MS, lines: 0 });
    if (++period.lines > LINES_MAX) {
      period.omitted++;
      return null;
    }
    const { omitted } = period;
    period.omitted = 0;
    return omitted;
  }
}
