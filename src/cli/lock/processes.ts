/**
 * Finds and signals the processes that the program of `kv lock` has started.
 *
 * The program leads a session. A process belongs to it if it is in that session, has the program's
 * mark in its environment, or was seen as the child of one that belongs. So `setsid` and a daemon's
 * double fork hide a process only together with an emptied environment. Without Linux' /proc, only
 * the program's process group is known.
 */
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { attempt } from '../../base/attempt.ts';

export interface Process {
  readonly id: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** In ticks since the boot. It tells a process from a later one with the same id. */
  readonly startedAt: number;
  /** A bit for each signal that it ignores. */
  readonly ignored: number;
}

/** Returns the name of a variable that no other program has, also under another `kv lock`. */
export const newMark = (): string => `APEX_LOCK_RUN_${randomBytes(8).toString('hex')}`;

export const ignores = ({ ignored }: Process, signal: NodeJS.Signals): boolean =>
  (ignored & (1 << (constants.signals[signal] - 1))) !== 0;

/** Null: it has ended, even if nobody has collected its status yet. */
function readProcess(id: number): Process | null {
  const stat = attempt(() => readFileSync(`/proc/${id}/stat`, 'latin1'));
  if (!stat) return null;
  // proc(5) numbers the fields. The name, which is field 2, may contain anything.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const field = (number: number): number => Number(fields[number - 3]);
  const threads = field(20);
  if (/[ZX]/.test(fields[0]!) && threads <= 1) return null;
  const [parent, group, session] = [field(4), field(5), field(6)];
  return { id, parent, group, session, startedAt: field(22), ignored: field(33) };
}

export class Processes {
  readonly leader: number;
  readonly #mark: string;
  readonly #self = readProcess(process.pid);
  #known: readonly Process[] = [];
  readonly #refused = new Set<number>();
  /** The kernel may give the id of an empty session to a stranger. */
  #hasSession = true;
  readonly #onSessionEnd: () => void;

  constructor(leader: number, mark: string, onSessionEnd: () => void) {
    this.#onSessionEnd = onSessionEnd;
    this.leader = leader;
    this.#mark = mark;
  }

  /** Whether one still runs. It reads all of /proc only when a known one has ended. */
  get isAnyLeft(): boolean {
    if (this.#self === null) return attempt(() => process.kill(-this.leader, 0)) === true;
    const runs = (it: Process) => readProcess(it.id)?.startedAt === it.startedAt;
    if (this.#known.length > 0 && this.#known.every(runs)) return true;
    const isInSession = () => this.list().some(({ session }) => session === this.leader);
    // One reading misses a child whose parent forks it and ends meanwhile.
    if (!isInSession() && !isInSession() && this.#hasSession) {
      this.#hasSession = false;
      this.#onSessionEnd();
    }
    return this.#known.length > 0;
  }

  list(): readonly Process[] {
    const self = this.#self;
    if (self === null) return [];
    const later = readdirSync('/proc')
      .flatMap((name) => (/^\d+$/.test(name) ? (readProcess(Number(name)) ?? []) : []))
      .filter(({ startedAt }) => startedAt >= self.startedAt);
    const children = Map.groupBy(later, ({ parent }) => parent);
    const found = new Set(later.filter((it) => this.#belongs(it)));
    for (const { id } of found) for (const child of children.get(id) ?? []) found.add(child);
    this.#known = [...found];
    return this.#known;
  }

  signalAll(signal: NodeJS.Signals): void {
    // They are listed first, because a child may be known only by a parent that the signal ends.
    const outside = this.list().filter(({ group }) => group !== this.leader);
    for (const id of [-this.leader, ...outside.map((it) => it.id)]) this.signal(id, signal);
  }

  /** A negative id names a process group. */
  signal(id: number, signal: NodeJS.Signals): void {
    if (id < 0 && !this.#hasSession) return;
    try {
      process.kill(id, signal);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // ESRCH: it has ended.
      if (code === 'ESRCH' || this.#refused.has(id)) return;
      this.#refused.add(id);
      process.stderr.write(`cannot send ${signal} to process ${Math.abs(id)}: ${code}\n`);
    }
  }

  #belongs({ id, session, startedAt }: Process): boolean {
    if (this.#hasSession && session === this.leader) return true;
    if (this.#known.some((it) => it.id === id && it.startedAt === startedAt)) return true;
    return attempt(() => readFileSync(`/proc/${id}/environ`).includes(`${this.#mark}=`)) === true;
  }
}
