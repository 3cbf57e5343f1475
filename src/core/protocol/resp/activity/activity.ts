/**
 * What a node knows about the commands of its own clients, for INFO, SLOWLOG and MONITOR.
 *
 * 1. Each request carries a tag: its command's number, and TAG bits. It is counted with its reply.
 * 2. Only a request with a trace can enter the slow log or be a spike. Requests that a connection sends in one
 *    piece wait together, so only the first of each command gets one. A threshold of 0 traces all.
 * 3. The arguments of a SECRET command are never copied.
 */
import type { Arguments } from '../../../commands/arguments.ts';
import { ADMIN, type AnyCommand, SECRET } from '../local.ts';
import type { Clients } from '../server.ts';
import { Counts } from './counts.ts';
import { Monitors } from './monitors.ts';
import { Pause } from './pause.ts';
import { SlowLog, type Trace } from './slow-log.ts';

export const TAG = {
  NUMBER: 0x0fff,
  /** The command does not run. */
  REJECTED: 0x1000,
  /** CLIENT REPLY has turned its reply off. */
  SILENT: 0x2000,
  TRACED: 0x4000,
} as const;

/** Who sent a command. */
export interface Sender {
  readonly connection: number;
  readonly database: number;
}

/** A row of the table, or a native request. Only that has a `word`, which precedes its arguments. */
export type Shown = Pick<AnyCommand, 'name' | 'flags'> & { readonly word?: string };

function firstSecret({ name, flags }: Shown, args: Arguments): number {
  if ((flags & SECRET) === 0) return args.count;
  return name.includes('|') ? 2 : 1;
}

export class Activity {
  readonly counts = new Counts();
  readonly slowLog = new SlowLog();
  readonly monitors = new Monitors();
  readonly clients: Clients;
  readonly pause: Pause;
  #turn = 0;
  #micros = 0;
  /** Every command is wanted, by a monitor or by the slow log. */
  #wantsAll = false;

  constructor(clients: Clients) {
    this.clients = clients;
    this.pause = new Pause(clients);
  }

  startTurn(micros: number): void {
    this.#turn = (this.#turn + 1) & 0xfff_ffff;
    this.#micros = micros;
    this.refresh();
  }

  get wantsAll(): boolean {
    return this.#wantsAll;
  }

  /** Call it after a change of the monitors or the threshold. */
  refresh(): void {
    this.#wantsAll = this.monitors.connections.size > 0 || this.slowLog.thresholdMicros === 0;
  }

  /** False: `show` and `trace` would do nothing. This is all that most of a pipeline costs. */
  wants(number: number, connection: number): boolean {
    return this.#wantsAll || this.#isFirst(number, connection);
  }

  /** Tells the monitors. */
  show(command: Shown, args: Arguments, { connection, database }: Sender): void {
    const { monitors } = this;
    if (monitors.connections.size === 0 || (command.flags & ADMIN) !== 0) return;
    monitors.excerpt.keep(command.word ?? null, args, firstSecret(command, args));
    monitors.add(database, this.clients.addressOf(connection));
  }

  /** Rule 2. */
  trace(number: number, command: Shown, args: Arguments, connection: number): Trace | null {
    const { thresholdMicros } = this.slowLog;
    if (thresholdMicros !== 0 && !this.#isFirst(number, connection)) return null;
    const counts = this.counts.commands[number]!;
    counts.tracedConnection = connection;
    counts.tracedTurn = this.#turn;
    if (thresholdMicros < 0 && this.counts.latency.thresholdMs === 0) return null;
    const trace = this.slowLog.takeTrace();
    trace.excerpt.keep(command.word ?? null, args, firstSecret(command, args));
    trace.arrivedAt = this.#micros;
    trace.sentAt = -1;
    trace.postponedAt = -1;
    return trace;
  }

  #isFirst(number: number, connection: number): boolean {
    const counts = this.counts.commands[number]!;
    return counts.tracedTurn !== this.#turn || counts.tracedConnection !== connection;
  }
}
