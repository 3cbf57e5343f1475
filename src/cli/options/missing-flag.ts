/** The flag that accepts the gaps of a copy. A command passes its value to `Account.allow`. */
import { Option } from 'commander';
import type { SourcePart } from '../../core/features/gap.ts';
import { MISSING_FLAG, PARTS, wordOfPart } from '../../transfer/account.ts';
import { valueParser } from './arguments.ts';

export interface MissingFlags {
  readonly allowMissing?: readonly SourcePart[];
}

const partsIn = valueParser(`some of ${PARTS.map(wordOfPart).join(', ')}`, (text) => {
  const parts = text.split(',').map((word) => PARTS.find((it) => wordOfPart(it) === word.trim()));
  return parts.every((it) => it !== undefined) ? parts : null;
});

export const missingOption = (): Option =>
  new Option(
    `${MISSING_FLAG} <parts>`,
    'accept a result that lacks some of these parts, such as keys,search-indexes',
  ).argParser((text, earlier: readonly SourcePart[] = []) => [...earlier, ...partsIn(text)]);
