/**
 * CLIENT PAUSE holds the commands of this node's Redis clients (ADR 0023).
 *
 * A held command is *postponed*: it has no request yet, and so no timeout. Its connection keeps its
 * words and parses nothing more. Afterwards the command runs from its start, with a new check of rights.
 */
import { COMMAND, hasFlag } from '../../../commands/row.ts';
import type { AnyCommand } from '../local.ts';
import type { Clients } from '../server.ts';
import type { RespState } from '../state.ts';

export class Pause {
  /** Null: there is no pause. */
  mode: 'WRITE' | 'ALL' | null = null;
  /** The node's time at which the pause ends. */
  until = 0;
  readonly #clients: Clients;

  constructor(clients: Clients) {
    this.#clients = clients;
  }

  /** As in Redis, a second pause can make the first longer and stricter, but not the reverse. */
  begin(mode: 'WRITE' | 'ALL', until: number): void {
    if (this.mode !== 'ALL') this.mode = mode;
    this.until = Math.max(this.until, until);
  }

  end(): void {
    if (this.mode === null) return;
    this.mode = null;
    this.until = 0;
    this.#clients.resumePostponed();
  }

  expire(now: number): void {
    if (now >= this.until) this.end();
  }

  /** Call it only during a pause. A command that has waited for a password began before it. */
  holds(command: AnyCommand, isExec: boolean, { connection, login, queue }: RespState): boolean {
    if (login.wait !== null || this.#clients.isInternal(connection)) return false;
    if (this.mode === 'ALL') return !command.passesPause && !hasFlag(command, COMMAND.BEFORE_LOGIN);
    const flags = isExec ? (queue?.list.flags ?? 0) : command.flags;
    return (flags & (COMMAND.WRITES | COMMAND.CATALOG)) === COMMAND.WRITES;
  }
}
