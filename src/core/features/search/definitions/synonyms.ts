/**
 * FT.SYNUPDATE and FT.SYNDUMP. The catalog's record has the groups of synonyms, and a query expands
 * its words by them. So they change no cell of an index, and apply at once to all its documents.
 */
import { ACCESS } from '../../../access/rights.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { Run } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { searchSpaceOf } from '../index/search-indexes.ts';
import { foldCase } from '../text/folding.ts';
import { TEXT_BYTE_WORK } from '../text/words.ts';
import { groupsOfTerms } from './catalog.ts';
import { change, definitionAt, mayAccess, maySee, missingIndex, NOT_ALL_KEYS } from './changes.ts';
import { DEFINITION_BYTES_MAX, NAME_BYTES_MAX } from './definition.ts';

/** The limit on the terms of all groups of one index. */
export const SYNONYMS_MAX = 20_000;

export const updateSynonyms: Run = (args, keys, out) => {
  const index = definitionAt(keys, args);
  if (index === null) return out.error(missingIndex(keys, args));
  if (!mayAccess(keys, ACCESS.BOTH, index)) return out.error(NOT_ALL_KEYS);
  const isTooLong =
    args.count > SYNONYMS_MAX ||
    args.spanBytes > 16 * DEFINITION_BYTES_MAX ||
    args.bytes.subarray(2, args.count).some((bytes) => bytes > NAME_BYTES_MAX);
  if (isTooLong)
    return out.error(`ERR A synonym has at most ${NAME_BYTES_MAX} bytes, and FT.SYNUPDATE 1 MiB`);
  const words = Array.from({ length: args.count - 3 }, (_, n) => foldCase(args.text(3 + n)));
  // The option is never a term, so that the words of a stored group can declare it again.
  const added = words.filter((word) => word !== 'skipinitialscan');
  if (added.length === 0) return out.error('ERR FT.SYNUPDATE needs at least one term');
  const { synonyms } = searchSpaceOf(keys).catalog;
  const groups = new Map(synonyms.get(index.name));
  groups.set(args.text(2), [...new Set([...(groups.get(args.text(2)) ?? []), ...added])].sort());
  const count = [...groups.values()].reduce((sum, { length }) => sum + length, 0);
  keys.spend(TEXT_BYTE_WORK * args.spanBytes + WORK.CELL * count);
  if (count > SYNONYMS_MAX) return out.error(`ERR An index has at most ${SYNONYMS_MAX} synonyms`);
  change(keys, out, { synonyms: new Map(synonyms).set(index.name, groups) });
};

export function* dumpSynonyms(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const index = definitionAt(keys, args);
  if (index === null) return out.error(missingIndex(keys, args));
  if (!maySee(keys, index)) return out.error(NOT_ALL_KEYS);
  const terms = groupsOfTerms(searchSpaceOf(keys).catalog.synonyms.get(index.name) ?? new Map());
  out.map(terms.size);
  for (const [term, groups] of terms) {
    out.string(term);
    out.array(groups.length);
    for (const group of groups) out.string(group);
    keys.spend(WORK.CELL * groups.length);
    if (keys.isDue) yield;
  }
}
