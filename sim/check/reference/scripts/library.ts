/**
 * The loaded scripts, following docs/internals/formats/apply.md. No workload loads enough to
 * evict one.
 */
import type { Draft } from '../draft.ts';
import { NEVER } from '../key-space.ts';
import { bigEndian } from '../values.ts';

export const SCRIPTS = 17;
const OVERHEAD_BYTES = 256;

const numberAt = (text: string, at: number): number =>
  [...text.slice(at, at + 8)].reduce((sum, letter) => 256 * sum + letter.charCodeAt(0), 0);

export const sourceOf = (draft: Draft, sha: string): string | null =>
  sha.length === 40 ? (draft.text(sha.toLowerCase(), SCRIPTS)?.slice(8) ?? null) : null;

export function keep(draft: Draft, sha: string, source: string, isPinned: boolean): void {
  const stored = draft.text(sha, SCRIPTS);
  const place = stored === undefined ? null : numberAt(stored, 0);
  if (place === 0 || (place !== null && !isPinned)) return;
  const queue = draft.text('queue', SCRIPTS);
  const field = (n: number): number =>
    queue === undefined ? Number(n < 2) : numberAt(queue, 8 * n);
  const fields = [field(0), field(1), field(2), field(3)] as [number, number, number, number];
  const size = source.length + OVERHEAD_BYTES;
  if (place !== null) {
    draft.remove(bigEndian(place, 8), SCRIPTS);
    fields[3] -= size;
  }
  draft.put(sha, bigEndian(isPinned ? 0 : fields[1], 8) + source, NEVER, SCRIPTS);
  if (!isPinned) draft.put(bigEndian(fields[1]++, 8), sha, NEVER, SCRIPTS);
  fields[isPinned ? 2 : 3] += size;
  draft.put('queue', fields.map((number) => bigEndian(number, 8)).join(''), NEVER, SCRIPTS);
}

export function flushScripts(draft: Draft): void {
  draft.database = SCRIPTS;
  draft.flush('database');
}
