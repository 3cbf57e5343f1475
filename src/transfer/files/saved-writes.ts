/**
 * Keeps the file of `kv standby go-back` away from live keys. Both sites may have used one name for
 * different things, such as the id of a job.
 */
import { EXIT } from '../../base/exit.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import type { ClusterConnection } from '../connection.ts';
import { TransferFailure } from '../failure.ts';

/** The last line of such a file, if it has keys. Any other line with `lost` marks it too. */
export const SAVED_WRITES_MARK = '{"lost":"writes"}';

/** Throws TransferFailure unless each of these databases is known to be empty. */
export async function demandSpare(
  cluster: ClusterConnection,
  databases: Iterable<number>,
  path: string,
): Promise<void> {
  const before = cluster.database;
  for (const database of databases) {
    cluster.database = database;
    const [size] = await cluster.send([['DBSIZE']]);
    if (textOf(size!) === '0') continue;
    const state = size!.kind === '-' ? `cannot be counted (${textOf(size!)})` : 'has keys';
    throw new TransferFailure(
      EXIT.ERROR,
      `${path} has the saved writes of going back, and database ${database} ${state}, so nothing was written. ` +
        'Name an empty database with --db, or use a spare cluster. To overwrite live keys, first remove the lines with "lost".',
    );
  }
  cluster.database = before;
}
