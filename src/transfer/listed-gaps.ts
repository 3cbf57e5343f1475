/** The gaps that an import lists on stdout, one a line. A source may have any number of them. */
import { typeName } from '../core/apply/data-types.ts';
import type { SourcePart } from '../core/features/gap.ts';
import { printable } from '../terminal/quoting.ts';
import type { Account } from './account.ts';
import { isModuleType } from './follow/module-data.ts';
import type { Skipped } from './reader.ts';

export function listGap(account: Account, part: SourcePart, ...cells: string[]): void {
  account.progress.print(cells.join('\t'));
  account.miss({ part, text: null });
}

/** A reader gives the type `key` to a key whose type the server does not tell. */
export function partOfType(type: string): SourcePart {
  if (type === 'lease') return 'leased keys';
  return type !== 'key' && isModuleType(type) ? 'module data' : 'keys';
}

/** Lists a key that is left out or changed. The line names its database, unless that is 0. */
export function listKey(account: Account, { key, type, reason }: Skipped, database = 0): void {
  const cells = [printable(key), printable(Buffer.from(typeName(type))), reason];
  if (database !== 0) cells.push(`database ${database}`);
  listGap(account, partOfType(type), ...cells);
}
