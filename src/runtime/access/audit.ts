/** Logs failed logins, refusals, closed clients, changes of users and the audit trail. */
import { changeOf } from '../../client/trail.ts';
import type { TrailRecord } from '../../core/access/audit-record.ts';
import type { AccessEvent } from '../../core/access/events.ts';
import type { ClientLimit, CloseCause, ClosedClient } from '../../ports/access.ts';
import type { Clock } from '../clock.ts';
import type { DaemonLog } from '../log/log.ts';

/** Each kind of refusal gets at most this many lines in a period. The next line counts the rest. */
const LINES_MAX = 20;
/** The same for each kind of the audit trail. A FLUSHALL has a line for each group. */
const APPLIED_LINES_MAX = 1000;
/** How far the cluster's clocks may be behind this node's. */
const SKEW_MS = 10_000;
const PERIOD_MS = 10_000;
const NAMES_SHOWN_MAX = 20;
const NAME_BYTES_SHOWN_MAX = 100;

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

const CLOSE_TEXTS: Readonly<Record<CloseCause, string>> = {
  'too-many-connections': 'this node has as many connections as it allows',
  idle: 'it was idle for longer than the setting timeout',
  'slow-reader': 'it does not read what it is sent',
  'unsent-total':
    'the unsent replies of all clients are at their limit, and it has stopped reading',
  'unsent-ceiling':
    'the unsent replies of all clients are at twice their limit, and it has the most',
  'protocol-error': 'it sent bytes that are no request',
  'too-much-input': 'this node has no room for the rest of its request',
  killed: 'CLIENT KILL named it',
  rights: 'its user lost a right that it was using',
  'missed-messages': 'this node cannot give it all messages or changes',
  'wait-ended': 'this node cannot go on with its blocking command',
  'reply-outdated':
    'so much was written while it read a long reply that the copies for such replies have reached their limit; read faster, or in pages',
  'reply-lost': 'the replica that had its long reply cannot go on with it; send the read again',
  removed: 'this node was removed from the cluster',
  'cut-off': 'this node has no leader, and a client of Sentinel or Cluster can find another',
  stopping: 'this node is stopping',
};

const SPREAD = 'close unused watches, or spread them over more nodes';

const LIMIT_TEXTS: Readonly<Record<ClientLimit, string>> = {
  'etcd-streams': `the streams of etcd's API are at their limit of memory; ${SPREAD}`,
  'etcd-watchers': `the watchers of etcd's API are at their limit of memory; ${SPREAD}`,
  'etcd-range-copies':
    "a compaction has removed more unsent keys of etcd's ranges than this node can keep; read faster or in pages",
  'etcd-snapshots': "this node already sends three of etcd's snapshots; wait, or use another node",
  'etcd-waiting-calls': "too many calls of etcd's API wait for this node; check it with kv status",
  watches: `the watches of this connection or node are at their limit of memory; ${SPREAD}`,
};

export class Audit {
  readonly #log: DaemonLog;
  readonly #clock: Clock;
  readonly #startedAt = Date.now();
  readonly #periods = new Map<string, { endsAt: number; lines: number; omitted: number }>();

  constructor(log: DaemonLog, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  report(event: Audited, address: string): void {
    const { kind, user } = event;
    const line = { component: 'node', event: `access.${kind}`, user, address } as const;
    if (kind === 'change-requested') {
      this.#log.info({ ...line, change: event.what }, messageOf(event));
      return;
    }
    const omitted = this.#admit(kind);
    if (omitted !== null) this.#log.warn({ ...line, omitted }, messageOf(event));
  }

  closed({ cause, address, name, user }: ClosedClient): void {
    const omitted = this.#admit(cause);
    if (omitted === null) return;
    const line = { component: 'node', event: 'client.closed', reason: cause } as const;
    const client = name === '' ? address : `${address} (${name.slice(0, NAME_BYTES_SHOWN_MAX)})`;
    this.#log[['stopping', 'killed', 'idle'].includes(cause) ? 'info' : 'warn'](
      { ...line, address, user, omitted },
      `closed client ${client}: ${CLOSE_TEXTS[cause]}`,
    );
  }

  limited(limit: ClientLimit, address: string): void {
    const omitted = this.#admit(limit, 1);
    if (omitted === null) return;
    this.#log.warn(
      { component: 'node', event: 'client.limited', reason: limit, address, omitted },
      `refused a request of client ${address}: ${LIMIT_TEXTS[limit]}`,
    );
  }

  /** A node that starts applies its log again. It does not repeat the lines of old records. */
  audited(group: number, record: TrailRecord): void {
    const { kind, user, address, revision, database, time } = record;
    if (time < this.#startedAt - SKEW_MS) return;
    const omitted = this.#admit(`applied ${kind}`, APPLIED_LINES_MAX);
    if (omitted === null) return;
    const change = changeOf(record);
    const line = { component: 'node', event: 'access.change-applied', user, address } as const;
    const fields = { kind, change, database, group, revision, via: record.node, omitted };
    this.#log.info(
      { ...line, ...fields, appliedAt: new Date(time).toISOString() },
      `user ${user} at ${address} has run: ${change}`,
    );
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
  #admit(kind: string, linesMax = LINES_MAX): number | null {
    const now = this.#clock.now();
    const period = this.#periods.getOrInsert(kind, { endsAt: 0, lines: 0, omitted: 0 });
    if (now >= period.endsAt) Object.assign(period, { endsAt: now + PERIOD_MS, lines: 0 });
    if (++period.lines > linesMax) {
      period.omitted++;
      return null;
    }
    const { omitted } = period;
    period.omitted = 0;
    return omitted;
  }
}
