/** Writes an RDB file to a cluster that follows. Later commands may still need its overdue keys. */

import { EXIT } from '../../base/exit.ts';
import { VALUE_BYTES_MAX } from '../../core/types.ts';
import { countText } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import { CollectionCommands, type Template } from '../commands.ts';
import { demandWhole, TransferFailure } from '../failure.ts';
import type { KeyRecord } from '../files/records.ts';
import { RdbRecords } from '../rdb/from-rdb.ts';
import type { RdbFile } from '../rdb/rdb-file.ts';
import { inRanges } from '../string-ranges.ts';
import { SKIP_ADVICE } from './module-data.ts';
import type { CommandSink } from './sink.ts';

/** Returns the number of keys. It lists those that a cluster cannot hold, and then throws. */
export async function loadSnapshot(
  sink: CommandSink,
  file: RdbFile,
  account: Account,
  { withLibraries = true, knowsIndexes = false, skipsModuleData = false } = {},
): Promise<number> {
  const records = new RdbRecords(file, account, knowsIndexes);
  records.limits = await sink.fence.long.limits();
  const pass = { label: 'copying the snapshot', note: () => {}, wants: null, isLast: true };
  let collection = new CollectionCommands();
  let keys = 0;
  for await (const record of records.records(pass)) {
    const { key, db, end } = record;
    const group = sink.fence.ring.ownerOf(key, 0, key.length);
    for (const template of commandsOf(record, collection)) {
      sink.write(
        group,
        template.map((word) => word ?? key),
        db,
      );
      if (sink.isFull) await sink.room();
    }
    if (end !== 'more') collection = new CollectionCommands();
    if (end === 'last') keys++;
  }
  const { skipped, skippedOfModules } = records;
  const refused = skipped - (skipsModuleData ? skippedOfModules : 0);
  if (refused > 0) {
    const other = skipsModuleData || skippedOfModules === 0 ? '' : ` ${SKIP_ADVICE}.`;
    const remedy = `Later commands would need them. Remove them from the source or raise the limit, and start again.${other}`;
    const message = `a cluster cannot hold ${countText(refused, 'item')} of the snapshot.`;
    throw new TransferFailure(EXIT.ERROR, `${message} ${remedy}`);
  }
  demandWhole(account, 'The copy has stopped.');
  if (skipped > 0) account.progress.say(`left out ${countText(skipped, 'item')} of modules`);
  for (const source of withLibraries ? records.libraries : []) {
    for (const group of sink.fence.groups)
      sink.write(group, ['FUNCTION', 'LOAD', 'REPLACE', source], 0);
    await sink.room();
  }
  sink.flush();
  return keys;
}

function* commandsOf(
  { part, expiresAt, end }: Pick<KeyRecord, 'part' | 'expiresAt' | 'end'>,
  collection: CollectionCommands,
): Generator<Template> {
  // Time 0 would be in the past even for a group that holds back its expiry.
  const at = expiresAt === null ? null : Math.max(1, expiresAt);
  if (end === 'gone') yield ['DEL', null];
  else if (part.type === 'string' && 'value' in part && part.value.length <= VALUE_BYTES_MAX)
    yield ['SET', null, part.value, ...(at === null ? [] : ['PXAT', at])];
  else {
    for (const each of inRanges(part)) yield* collection.of(each);
    if (end === 'more') return;
    yield* collection.last();
    if (at !== null) yield ['PEXPIREAT', null, at];
  }
}
