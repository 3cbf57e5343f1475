/** Asks for a secret at the terminal, without echo. Standard input may be a pipe meanwhile. */

import { openSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { isatty, ReadStream } from 'node:tty';
import { attempt } from '../../base/attempt.ts';

const ENDED_BY_SIGINT = 128 + 2;

/** Null: there is no terminal, or its input ended. Ctrl-C ends the process. */
export async function askSecret(question: string): Promise<string | null> {
  const input = isatty(2) ? openTerminal() : null;
  if (input === null) return null;
  // Without an output, readline edits the line and shows nothing.
  const reader = createInterface({ input, terminal: true, historySize: 0 });
  process.stderr.write(question);
  const answer = await new Promise<string | null>((resolve) => {
    reader.once('line', resolve);
    reader.once('close', () => resolve(null));
    reader.once('SIGINT', () => {
      reader.close();
      process.stderr.write('\n');
      process.exit(ENDED_BY_SIGINT);
    });
  });
  reader.close();
  if (input !== process.stdin) input.destroy();
  process.stderr.write('\n');
  return answer;
}

const openTerminal = (): ReadStream | null =>
  isatty(0) ? process.stdin : attempt(() => new ReadStream(openSync('/dev/tty', 'r')));
