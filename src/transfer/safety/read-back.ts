/** Reads an export as an import would, before the file gets its name and replaces an older one. */

import type { FileHandle } from 'node:fs/promises';
import { EXIT } from '../../base/exit.ts';
import { countText, type Progress, sizeText } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import { TransferFailure } from '../failure.ts';
import { type Format, textRecords } from '../files/from-file.ts';
import { FileFault } from '../files/records.ts';
import { TextFile } from '../files/text-file.ts';
import { RdbFile } from '../rdb/rdb-file.ts';

const LABEL = 'checking the file';

/** Throws TransferFailure unless the file is well formed and has so many keys. */
export async function demandKeysInFile(
  handle: FileHandle,
  { format, keys }: { readonly format: Format | 'rdb'; readonly keys: number },
  account: Account,
): Promise<void> {
  try {
    const found = await (format === 'rdb'
      ? keysInRdb(handle, account.progress)
      : keysInText(handle, format, account));
    if (found !== keys) throw new FileFault(`it has ${countText(found, 'key')}, not ${keys}`);
  } catch (error) {
    if (!(error instanceof FileFault)) throw error;
    const cause = `the written file fails its check, and was removed: ${error.message}.`;
    throw new TransferFailure(EXIT.ERROR, `${cause} Check the disk, and repeat the command.`);
  }
}

async function keysInText(handle: FileHandle, format: Format, account: Account) {
  const file = textRecords(await TextFile.of(handle, 'utf-8'), format, account);
  const pass = { label: LABEL, note: () => {}, wants: null, isLast: true };
  let keys = 0;
  for await (const page of file.pages(pass)) for (const { end } of page) if (end === 'last') keys++;
  return keys;
}

async function keysInRdb(handle: FileHandle, progress: Progress): Promise<number> {
  const file = await RdbFile.of(handle);
  if (file === null) throw new FileFault('it does not start as an RDB file does');
  let keys = 0;
  for await (const { events, position } of file.batches()) {
    for (const { kind } of events) if (kind === 'key') keys++;
    progress.show(LABEL, position, file.size, sizeText);
  }
  return keys;
}
