/**
 * The refused logins and commands of one node's clients, for ACL LOG.
 *
 * 1. A refusal that equals one of the last minute only raises that entry's count.
 * 2. A user adds at most NEW_ENTRIES_MAX entries in a period. Its further refusals are counted in
 *    entries about OTHERS. So a flood loses no count, and is slow to push other users' entries out.
 */
import { latin1 } from '../commands/arguments.ts';
import type { Denied } from './check.ts';

export const REFUSALS_MAX = 128;
export const NEW_ENTRIES_MAX = 20;
export const PERIOD_MS = 10_000;
const GROUPED_MS = 60_000;
export const OTHERS = '(others)';

export interface Refused {
  readonly reason: 'auth' | 'command' | 'key' | 'channel';
  readonly context: 'toplevel' | 'multi' | 'lua';
  /** The command, key or channel. One character for each byte. */
  readonly object: string;
  readonly user: string;
}

export interface RefusalEntry extends Refused {
  readonly id: number;
  readonly createdMs: number;
  updatedMs: number;
  count: number;
  /** The last client, as CLIENT INFO describes it. */
  client: string;
}

interface Sender {
  readonly user: { readonly name: string } | null;
  readonly connection: number;
}

/** What the log asks the node. */
export interface Witness {
  wallMs(): number;
  isInMulti(connection: number): boolean;
  describe(connection: number): string;
}

/** How the script's error begins (features/scripts/host.ts), and the most that follows. */
const IN_SCRIPT =
  /^-ERR ACL failure in script: No permissions to (?:run the '(\S+)'|access a (key|channel))/;
const IN_SCRIPT_BYTES = 128;
const FIRST_LETTER = { at: '-ERR '.length, code: 'A'.charCodeAt(0) };

export class RefusalLog {
  /** The entries of the log, the oldest first. */
  readonly entries: RefusalEntry[] = [];
  witness: Witness = { wallMs: () => 0, isInMulti: () => false, describe: () => '' };
  #nextId = 0;

  /** `connection` is a client's id, or the description of a client that has none. */
  add(refused: Refused, connection: number | string): void {
    const { entries, witness } = this;
    const now = witness.wallMs();
    const entry = this.#take(refused, now) ?? this.#begin(refused, now);
    // A pipeline's refusals share one description.
    if (entry.count === 0 || entry.updatedMs !== now) {
      entry.client = typeof connection === 'string' ? connection : witness.describe(connection);
    }
    entry.count++;
    entry.updatedMs = now;
    if (entries.push(entry) > REFUSALS_MAX) entries.shift();
  }

  addLogin(user: string, connection: number | string): void {
    this.add({ reason: 'auth', context: 'toplevel', object: 'AUTH', user }, connection);
  }

  addDenied({ denial, command, name }: Denied, user: string, connection: number): void {
    const context = this.witness.isInMulti(connection) ? 'multi' : 'toplevel';
    const object = denial === 'command' ? command : (name ?? `(keys of ${command})`);
    this.add({ reason: denial === 'listing' ? 'key' : denial, context, object, user }, connection);
  }

  /**
   * Every replica runs a script, but only this node knows the client. So it learns of a refusal from
   * the error reply at `at`, which names no key.
   */
  addFromReply(bytes: Uint8Array, at: number, { user, connection }: Sender): void {
    if (bytes[at + FIRST_LETTER.at] !== FIRST_LETTER.code) return;
    const match = IN_SCRIPT.exec(latin1(bytes.subarray(at, at + IN_SCRIPT_BYTES)));
    if (match === null || user === null) return;
    const reason = (match[2] ?? 'command') as Refused['reason'];
    const object = match[1] ?? '(unknown)';
    this.add({ reason, context: 'lua', object, user: user.name }, connection);
  }

  /** Removes and returns the recent entry that equals this refusal, if there is one (rule 1). */
  #take({ reason, context, object, user }: Refused, now: number): RefusalEntry | null {
    const { entries } = this;
    for (let at = entries.length - 1; at >= 0; at--) {
      const old = entries[at]!;
      const isSame = old.object === object && old.user === user && old.reason === reason;
      if (isSame && old.context === context && now - old.updatedMs <= GROUPED_MS) {
        return entries.splice(at, 1)[0]!;
      }
    }
    return null;
  }

  /** Starts an entry for the refusal, or uses one about OTHERS if the user has added too many (rule 2). */
  #begin(refused: Refused, now: number): RefusalEntry {
    let recent = 0;
    for (const { user, createdMs } of this.entries) {
      if (user === refused.user && now - createdMs < PERIOD_MS) recent++;
    }
    const { reason, context, user } = refused;
    const object = recent < NEW_ENTRIES_MAX ? refused.object : OTHERS;
    const known = object === OTHERS ? this.#take({ reason, context, object, user }, now) : null;
    if (known !== null) return known;
    const id = this.#nextId++;
    return {
      reason,
      context,
      object,
      user,
      id,
      createdMs: now,
      updatedMs: now,
      count: 0,
      client: '',
    };
  }
}
