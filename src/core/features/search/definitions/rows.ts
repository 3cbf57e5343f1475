/** What the rows of all commands on one search index share. */
import type { Arguments } from '../../../commands/arguments.ts';
import { COMMAND, type Command, READS, SPANS_KEYS } from '../../../commands/row.ts';
import { NAME_BYTES_MAX } from './definition.ts';

export const READS_INDEX = READS | SPANS_KEYS | COMMAND.USES_RIGHTS;
export const BY_INDEX = { split: 'by-index', scope: 'index' } as const;

/** The name or alias by which such a command is routed. It follows the command's own name. */
export const indexNameIn = ({ name }: Command<unknown>, args: Arguments): Uint8Array =>
  args.view(name.includes('|') ? 2 : 1).subarray(0, NAME_BYTES_MAX);

/**
 * The words that a node sends in place of the DD of FT.DROPINDEX. BEGIN drops the index, and AWAIT with an
 * id changes nothing. Both answer with the id while the index has keys left to delete, and otherwise with OK.
 */
export const DROP_STEP = { BEGIN: '_BEGIN', AWAIT: '_AWAIT' } as const;
