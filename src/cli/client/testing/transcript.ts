/** The prompt's transcript of all commands: a script, and a check of what it prints. */
import { readFileSync } from 'node:fs';

const FILE = new URL('../testdata/commands.txt', import.meta.url);

const EXCHANGES = readFileSync(FILE, 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => line.split(/ +=> /) as [command: string, answer: string]);

export const TRANSCRIPT_COMMANDS = EXCHANGES.map(([command]) => command);

/** The first line of the script's output that is wrong, or null. */
export function firstDifference(output: string): string | null {
  const lines = output.split('\n');
  for (const [command, answer] of EXCHANGES) {
    for (const expected of answer.split('|')) {
      const line = lines.shift() ?? '';
      const fits = expected.endsWith('*')
        ? line.startsWith(expected.slice(0, -1))
        : line === expected;
      if (!fits) return `${command}: expected ${expected}, but got ${line}`;
    }
  }
  return lines.join('') === '' ? null : `unexpected output at the end: ${lines[0]}`;
}
