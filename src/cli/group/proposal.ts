/** Chooses the `--spread-prefixes` that `kv group check` proposes: large ones that no request combines. */
import { latin1 } from '../../core/commands/arguments.ts';
import { CANDIDATES_MAX } from '../../core/protocol/resp/crossings.ts';
import { areSpreadPrefixes, isSpreadPrefix, shortestPrefixes } from '../../core/spread-prefixes.ts';
import { decodeKey } from '../../operator/http/key-text.ts';
import { percentText, rowsOf, type Survey } from '../../operator/usage/survey.ts';
import { sizeText } from '../../terminal/progress.ts';
import { shellWord } from '../../terminal/quoting.ts';

/** A prefix is large with this share of all bytes. It also needs enough keys to spread evenly. */
const SHARE_MIN = 0.01;
const KEYS_MIN = 50;

/** The keys with a prefix, in all databases. */
export interface Candidate {
  readonly prefix: string;
  readonly keys: number;
  readonly bytes: number;
}

/** The largest comes first, and a prefix before its longer ones. */
export function candidatesIn({ trees, total }: Survey): Candidate[] {
  const sums = new Map<string, Candidate>();
  for (const [branch] of rowsOf(trees)) {
    const prefix = latin1(decodeKey(branch.prefix));
    if (!isSpreadPrefix(prefix)) continue;
    const { keys = 0, bytes = 0 } = sums.get(prefix) ?? {};
    sums.set(prefix, { prefix, keys: keys + branch.keys, bytes: bytes + branch.bytes });
  }
  return [...sums.values()]
    .filter(({ keys, bytes }) => keys >= KEYS_MIN && bytes >= SHARE_MIN * total.bytes)
    .sort((left, right) => right.bytes - left.bytes || left.prefix.length - right.prefix.length)
    .slice(0, CANDIDATES_MAX);
}

/** `totalBytes` is the size of all keys. */
export function proposalText(
  candidates: readonly Candidate[],
  combined: ReadonlySet<string>,
  totalBytes: number,
): string {
  let chosen: string[] = [];
  for (const { prefix } of candidates) {
    const next = shortestPrefixes([...chosen, prefix]);
    if (!combined.has(prefix) && areSpreadPrefixes(next.join(' '))) chosen = next;
  }
  if (chosen.length === 0) {
    const all = shortestPrefixes([...combined]).join(' ');
    return `no large prefix can be spread, because requests or search indexes combine the keys of ${all}`;
  }
  const bytes = candidates
    .filter(({ prefix }) => chosen.includes(prefix))
    .reduce((sum, it) => sum + it.bytes, 0);
  const rest = sizeText(Math.max(0, totalBytes - bytes));
  return (
    `proposal: --spread-prefixes ${shellWord(chosen.join())}. No request has combined those keys. ` +
    `They take ${percentText(bytes, totalBytes)} of the data, and the home group would hold ${rest}`
  );
}
