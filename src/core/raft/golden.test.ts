/**
 * Replays the transcripts in testdata/.
 *
 * UPDATE_GOLDEN=1 rewrites them with the current output. Review the diff afterwards.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { Script } from './testing/script.ts';

const FOLDER = new URL('./testdata/', import.meta.url);
const { UPDATE_GOLDEN } = process.env;
const isUpdating = UPDATE_GOLDEN === '1';

/** Runs every command of a transcript and replaces the output under each `----`. */
function replay(transcript: string): string {
  const script = new Script();
  const output: string[] = [];
  let isOutput = false;
  for (const line of transcript.split('\n')) {
    if (line === '') isOutput = false;
    if (isOutput || line === '----') continue;
    output.push(line);
    if (line === '' || line.startsWith('#')) continue;
    output.push('----', ...script.run(line));
    isOutput = true;
  }
  return output.join('\n');
}

describe('transcripts', () => {
  const names = readdirSync(FOLDER).filter((name) => name.endsWith('.txt'));

  test.each(names)('%s matches its replay', (name) => {
    const file = new URL(name, FOLDER);
    const transcript = readFileSync(file, 'utf8');
    const output = replay(transcript);
    if (isUpdating) writeFileSync(file, output);
    else expect(output).toBe(transcript);
  });
});
