/** What the property changes in the sources as they load: it makes limits small, and may add a mutant. */
import { loadMutant } from '../../../sim/cli/mutant-loader.ts';
import type { Edit } from '../../../sim/mutants/mutant.ts';

/** The elements in a page of a collection, and the keys in a page of a scan. */
export const PAGE = 48;
/** A document with more different words is refused, or indexed in part if it was there first. */
export const TERMS_MAX = 400;
/** In a cold seed, values of this size leave the memory of nodes and tools. */
export const COLD_BYTES_MIN = 8;

// biome-ignore format: a table
const LIMITS: readonly (readonly [file: string, name: string, usual: string, small: string | number])[] = [
  ['core/features/search/index/update.ts', 'REQUEST_WORK_MAX = ', '4 * 2 ** 30', '2 ** 20'],
  ['core/features/search/index/update.ts', 'STEP_WORK_MAX = ', '16 * 2 ** 20', '2 ** 17'],
  ['core/features/search/index/collector.ts', 'TERMS: ', '65_536', TERMS_MAX],
  // A search keeps its usual limit, so that it can read an index whose build waits.
  ['core/features/search/index/overlay.ts', 'WORK_PER_BYTE = ', 'REQUEST_WORK_MAX / TX_WORK_BYTES_MAX', 32],
  ['core/features/bloom/chunks.ts', 'CHUNK_BLOCKS_MAX = ', '512', 16],
  // The tools load many tiny replicas, and each region of the usual size forces a collection.
  ['node/config.ts', 'regionBytes: ', '64 * MIB', 'MIB'],
  ['backup/file.ts', 'CHUNK_BYTES = ', '1024 * 1024', '16 * 1024'],
  ['backup/restore/parts.ts', 'PAGE_CELLS = ', '500', PAGE],
  ['backup/restore/etcd-match.ts', 'BATCH_KEYS_MAX = ', '128', 4],
  ['backup/standby/mirror.ts', 'ROUND_CHANGES = ', '2000', PAGE],
  ['backup/standby/mirror.ts', 'UNIT_COMMANDS = ', '20_000', 4 * PAGE],
  ['backup/standby/edits.ts', 'SPLICE_ELEMENTS = ', '500', PAGE],
  ['transfer/batcher.ts', '{ commands: ', '1000', PAGE],
  ['transfer/writer.ts', 'REQUEST_BYTES = ', '512 * 1024', '32 * 1024'],
  ['transfer/string-ranges.ts', 'STORED_RANGE_BYTES = ', 'RANGE_BYTES', 2048],
  ['transfer/reader.ts', 'PAGE_KEYS = ', '1000', PAGE],
  ['transfer/pages.ts', 'PAGE_ELEMENTS = ', '1000', PAGE],
  ['transfer/follow/scan.ts', 'PAGE_KEYS = ', '1000', PAGE],
  ['transfer/files/from-file.ts', '{ keys: ', '1000', PAGE],
  ['transfer/rdb/key-pages.ts', 'PAGE_ITEMS = ', '1000', PAGE],
];

export interface CopyMutant {
  readonly id: string;
  /** The seed that must catch it. */
  readonly seed: number;
  /** The output of that seed must match this. */
  readonly finding: RegExp;
  readonly edits: readonly Edit[];
}

/** Each loses something so that the tools end with status 0, and only the reading can tell. */
export const COPY_MUTANTS: readonly CopyMutant[] = [
  {
    id: 'drops-held-pop',
    seed: 0,
    finding: /key "jobs:\w+" in database \d+ (is missing|differs)/,
    edits: [
      {
        file: 'src/core/features/redelivery/holding.ts',
        find: "yield ['REDELIVER', 'RETURN', ",
        replace: "yield ['REDELIVER', 'CONFIRM', ",
      },
    ],
  },
  {
    id: 'drops-alias',
    seed: 0,
    finding: /alias "\S+" is missing/,
    edits: [
      {
        file: 'src/core/features/search/definitions/catalog.ts',
        find: "[...aliases].map((pair) => ['FT.ALIASADD'",
        replace: "[...aliases].slice(1).map((pair) => ['FT.ALIASADD'",
      },
    ],
  },
  {
    id: 'drops-field-expiry',
    seed: 3,
    finding: /key "\S+" in database \d+ differs/,
    edits: [{ file: 'src/transfer/commands.ts', find: 'time = ownTime;', replace: 'time = null;' }],
  },
  {
    id: 'skips-question-for-room',
    seed: 66,
    finding: /key "cache:\S+" in database 0 is missing/,
    edits: [
      {
        file: 'src/transfer/safety/room.ts',
        find: "JSON.parse(info.get('apex_room') ?? 'null') ??",
        replace: '[] ??',
      },
    ],
  },
  {
    id: 'undoes-lists-first',
    seed: 24,
    finding: /a worker got the ids .* without jobs/,
    edits: [
      {
        file: 'src/backup/restore/match.ts',
        find: 'await restoreKeys(job, matches, (item) => !isQueue(item), report);',
        replace: `await restoreKeys(job, matches, (item) => typeOf(item) === 'list', report);
          await restoreKeys(job, matches, (item) => !isQueue(item), report);`,
      },
      {
        file: 'src/backup/restore/match.ts',
        find: '(item) => typeOf(item) === type, report',
        replace: "(item) => typeOf(item) === type && type !== 'list', report",
      },
    ],
  },
  {
    id: 'follows-no-password',
    seed: 17,
    finding: /The standby still admits/,
    edits: [
      {
        file: 'src/backup/standby/users.ts',
        find: "left.replace(/ \\d+/, '') === right.replace(/ \\d+/, '')",
        replace: "left.replace(/ \\d+| #\\S+/g, '') === right.replace(/ \\d+| #\\S+/g, '')",
      },
    ],
  },
];

/** Each process calls this before it imports the product. APEX_TEST_MUTANT names a mutant. */
export function loadEdits(): void {
  const { APEX_TEST_MUTANT: id = '' } = process.env;
  const mutant = COPY_MUTANTS.find((it) => it.id === id);
  if (id !== '' && mutant === undefined)
    throw new Error(`The mutants are ${COPY_MUTANTS.map((it) => it.id).join(', ')}.`);
  const limits = LIMITS.map(([file, name, usual, small]) => ({
    file: `src/${file}`,
    find: name + usual,
    replace: name + small,
  }));
  loadMutant({ id: id || 'small limits', edits: [...limits, ...(mutant?.edits ?? [])] });
}
