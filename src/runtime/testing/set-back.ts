import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeIdentity, encodeIdentity } from '../../core/identity/format.ts';
import { IDENTITY_FILE } from '../../core/identity/state.ts';

/** Leaves a stopped node's directory as it is once a peer has proved it to be an older copy. */
export function markSetBack(directory: string): void {
  const file = join(directory, IDENTITY_FILE);
  const found = decodeIdentity(readFileSync(file));
  if (found.kind !== 'identity') throw new Error(`${file} is ${found.kind}`);
  writeFileSync(file, encodeIdentity({ ...found.identity, isSetBack: true }));
}
