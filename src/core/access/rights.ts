/** What a user may do: commands, keys and channels. Rights never change. */
import { ALL_COMMANDS, classOf, type Named, RIGHT } from './categories.ts';
import { allowsCommand, type CommandRules, classesAfter } from './command-rules.ts';

export const ACCESS = { READ: 1, WRITE: 2, BOTH: 3 } as const;
export const EVERY_DATABASE = -1;

/** One name, or all names that start with it. */
export interface Grant {
  /** One character for each byte. */
  readonly name: string;
  readonly isPrefix: boolean;
  readonly database: number;
  /** ACCESS bits. A channel has both. */
  readonly access: number;
}

export const EVERYTHING: Grant = {
  name: '',
  isPrefix: true,
  database: EVERY_DATABASE,
  access: ACCESS.BOTH,
};

export class Rights {
  /** As in CommandRules. To test a right, use `allows` or `has`. */
  readonly classes: number;
  readonly exceptions: readonly string[];
  readonly keys: readonly Grant[];
  readonly channels: readonly Grant[];
  /** These rights allow everything, so no command needs a check. */
  readonly isAll: boolean;
  /** The ACCESS bits that hold for every key. */
  readonly #everywhere: number;
  readonly #held: number;
  /** With exceptions: the answers of `allows` and `allowsSome` so far. */
  readonly #verdicts = new Map<Named | readonly Named[], boolean>();

  constructor(commands: CommandRules, keys: readonly Grant[], channels: readonly Grant[]) {
    this.classes = commands.classes;
    this.exceptions = commands.exceptions;
    this.#held = classesAfter(commands);
    this.keys = keys;
    this.channels = channels;
    const backup = this.has(RIGHT.BACKUP) ? ACCESS.READ : 0;
    this.#everywhere = backup | accessToPrefix(keys, EVERY_DATABASE, '');
    const hasAllNames = this.#everywhere === ACCESS.BOTH && this.allowsChannels('');
    this.isAll = this.has(ALL_COMMANDS) && hasAllNames && this.exceptions.length === 0;
  }

  /** Whether the user has all these RIGHT bits, as an admin's routes ask. Rules about single commands do not count. */
  has(classes: number): boolean {
    return (this.#held & classes) === classes;
  }

  /** `command` must be a constant, because its verdict is kept. */
  allows(command: Named): boolean {
    if (this.exceptions.length === 0) return this.has(classOf(command));
    return this.#verdicts.get(command) ?? this.#keep(command, allowsCommand(this, command));
  }

  /** Whether one of the commands is allowed. The list must be a constant, because its verdict is kept. */
  allowsSome(commands: readonly Named[]): boolean {
    return (
      this.#verdicts.get(commands) ??
      this.#keep(
        commands,
        commands.some((command) => this.allows(command)),
      )
    );
  }

  #keep(question: Named | readonly Named[], verdict: boolean): boolean {
    this.#verdicts.set(question, verdict);
    return verdict;
  }

  allowsKey(access: number, database: number, bytes: Uint8Array, at: number, length: number) {
    let missing = access & ~this.#everywhere;
    for (let n = 0; missing !== 0 && n < this.keys.length; n++) {
      const grant = this.keys[n]!;
      if (isIn(grant, database) && matches(grant, bytes, at, length)) missing &= ~grant.access;
    }
    return missing === 0;
  }

  /** Whether the access is allowed to all keys that start with `prefix`. `database` may be EVERY_DATABASE. */
  allowsKeys(access: number, database: number, prefix: string): boolean {
    return (access & ~(this.#everywhere | accessToPrefix(this.keys, database, prefix))) === 0;
  }

  /** Whether the user may read at least one name that starts with `prefix`. */
  readsSomeKey(database: number, prefix: string): boolean {
    const isInside = (grant: Grant) => isIn(grant, database) && grant.name.startsWith(prefix);
    return this.allowsKeys(ACCESS.READ, database, prefix) || this.readable.some(isInside);
  }

  allowsChannel(bytes: Uint8Array, at: number, length: number): boolean {
    for (const grant of this.channels) if (matches(grant, bytes, at, length)) return true;
    return false;
  }

  /** Whether all channels that start with `prefix` are allowed. */
  allowsChannels(prefix: string): boolean {
    return accessToPrefix(this.channels, EVERY_DATABASE, prefix) !== 0;
  }

  /** The keys and prefixes that the user may read. */
  get readable(): readonly Grant[] {
    if ((this.#everywhere & ACCESS.READ) !== 0) return [EVERYTHING];
    return this.keys.filter(({ access }) => (access & ACCESS.READ) !== 0);
  }

  /** Whether the user may see what any other client sends. */
  get seesEverything(): boolean {
    return (this.#everywhere & ACCESS.READ) !== 0 && this.allowsChannels('');
  }
}

const isIn = (grant: Grant, database: number): boolean =>
  grant.database === EVERY_DATABASE || grant.database === database;

function matches({ name, isPrefix }: Grant, bytes: Uint8Array, at: number, length: number) {
  if (isPrefix ? length < name.length : length !== name.length) return false;
  for (let n = name.length - 1; n >= 0; n--) if (bytes[at + n] !== name.charCodeAt(n)) return false;
  return true;
}

function accessToPrefix(grants: readonly Grant[], database: number, prefix: string): number {
  let access = 0;
  for (const grant of grants) {
    const covers = grant.isPrefix && isIn(grant, database) && prefix.startsWith(grant.name);
    if (covers) access |= grant.access;
  }
  return access;
}

export const ALL_RIGHTS = new Rights(
  { classes: ALL_COMMANDS, exceptions: [] },
  [EVERYTHING],
  [EVERYTHING],
);
export const NO_RIGHTS = new Rights({ classes: 0, exceptions: [] }, [], []);

/** The text with which every match of a Redis pattern starts, and the rest of the pattern. */
export function splitPattern(pattern: string): { readonly start: string; readonly rest: string } {
  let start = '';
  let at = 0;
  for (; at < pattern.length && !'*?['.includes(pattern[at]!); at++) {
    if (pattern[at] === '\\' && at + 1 < pattern.length) at++;
    start += pattern[at];
  }
  return { start, rest: pattern.slice(at) };
}

/** The pattern that matches only `text`. */
export const escapePattern = (text: string): string => text.replace(/[*?[\\]/g, '\\$&');
