/** The entries that the reference has applied. The message of a failure quotes their commands. */
import { ENTRY_KIND, readEntryHeader } from '../../../src/core/entry.ts';
import { commandsOf } from './commands.ts';
import type { Journal } from './journal.ts';
import type { Place } from './key-space.ts';
import { showCommand } from './show.ts';

const COMMANDS_MAX = 8;
const WRITES_MAX = 2;

interface Committed {
  readonly entry: Uint8Array;
  /** When the reference learned of its commit. */
  readonly timeUs: number;
  /** The reference's revision after it. */
  readonly revision: number;
}

export class CommittedLog {
  /** The first is the entry with index 1. */
  readonly #entries: Committed[] = [];

  add(committed: Committed): void {
    this.#entries.push(committed);
  }

  through(index: number): Uint8Array[] {
    return this.#entries.slice(0, index).map(({ entry }) => entry);
  }

  timeUsOf(index: number): number {
    return this.#entries[index - 1]!.timeUs;
  }

  /** The lines that show the last writes of a key, through `index`. */
  showWrites({ database, key }: Place, index: number, journal: Journal): string[] {
    const lines: string[] = [];
    for (let at = index, left = WRITES_MAX; at > 1 && left > 0; at--) {
      const [from, to] = [this.#entries[at - 2]!.revision, this.#entries[at - 1]!.revision];
      const revisions = Array.from({ length: to - from }, (_, n) => from + n + 1);
      const own = revisions.filter((it) =>
        journal.changesOf(it, database).some((change) => change.key === key),
      );
      if (own.length === 0) continue;
      left--;
      const commands = showCommands(this.#entries[at - 1]!.entry).filter((it) => it.includes(key));
      const shown = commands.length > 0 ? commands.join('; ') : 'no command names it';
      lines.unshift(`    entry ${at} changed it at revision ${own.join(', ')}: ${shown}`);
    }
    return lines;
  }
}

export function showCommands(entry: Uint8Array): string[] {
  const header = readEntryHeader(entry, 0, entry.length)!;
  return header.kind === ENTRY_KIND.COMMANDS ? commandsOf(entry, header).map(showCommand) : [];
}

/** The lines that show an entry's commands. They begin at the command `first` if there are many. */
export function showEntry(index: number, entry: Uint8Array, first = 0): string[] {
  const all = showCommands(entry).map((command, row) => `    ${row}: ${command}`);
  if (all.length === 0) return [`  Entry ${index} has no commands.`];
  const from = Math.max(0, Math.min(first, all.length - COMMANDS_MAX));
  const some = all.length > COMMANDS_MAX ? `, of ${all.length}` : '';
  return [`  Entry ${index} has these commands${some}:`, ...all.slice(from, from + COMMANDS_MAX)];
}
