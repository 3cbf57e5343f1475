/** What the rows of all commands on one search index share. */
import type { Arguments } from '../../arguments.ts';
import { COMMAND, type Command, READS, SPANS_KEYS } from '../../row.ts';
import { NAME_BYTES_MAX } from './definition.ts';

export const READS_INDEX = READS | SPANS_KEYS | COMMAND.USES_RIGHTS;
export const BY_INDEX = { split: 'by-index', scope: 'index' } as const;

/** The name or alias by which such a command is routed. It follows the command's own name. */
export const indexNameIn = ({ name }: Command<unknown>, args: Arguments): Uint8Array =>
  args.view(name.includes('|') ? 2 : 1).subarray(0, NAME_BYTES_MAX);
