/** `kv memory`: what fills the store, by prefix and type. */

import type { Command } from 'commander';
import { encodeUtf8 } from '../base/text.ts';
import { typeName } from '../core/apply/data-types.ts';
import { decodeKey, encodeKey } from '../operator/http/key-text.ts';
import { CAPACITY_COLUMNS } from '../operator/status/capacity-texts.ts';
import type { ClusterView } from '../operator/status/types.ts';
import { type Branch, typesOf } from '../operator/usage/sums.ts';
import {
  measureOf,
  percentText,
  queryOf,
  rowsOf,
  type Survey,
  surveys,
} from '../operator/usage/survey.ts';
import { MEMORY_PATH, type Measure, type UsagePage } from '../operator/usage/types.ts';
import { column, type Listing, note, type OutputForm, textIn } from '../terminal/output.ts';
import { Progress, sizeText } from '../terminal/progress.ts';
import { printable } from '../terminal/quoting.ts';
import type { MemberApi } from './member/cluster.ts';
import { openCluster, withClusterFlags } from './member/flags.ts';
import { databaseNumber, timeoutOption } from './options/arguments.ts';

const READ_FOR_MS = 10_000;

interface Flags {
  readonly db?: number;
  readonly largest?: true;
  readonly limits?: true;
  readonly timeout: number;
}

export function register(program: Command): void {
  const command = program
    .command('memory')
    .argument('[prefix]', 'count only the keys with this prefix', '')
    .option('--db <number>', 'count only this database, 0 to 15', databaseNumber)
    .option('--largest', 'list only the largest keys')
    .option('--limits', 'list only what each node has in memory and on disk, and its first limit')
    .addOption(timeoutOption(READ_FOR_MS, 'read keys for this long, and estimate the rest'));
  withClusterFlags(command).action(async (prefix: string, flags: Flags) => {
    const { api, form } = await openCluster(command);
    const view: ClusterView = await api.get('/api/v1/cluster');
    const nodesText = textIn(form, nodesOf(view));
    if (flags.limits) return void process.stdout.write(nodesText);
    // The table shows `app:` as `app:*`, so both mean the same.
    const start = encodeKey(encodeUtf8(prefix.replace(/\*$/, '')));
    const survey = await readSurvey(api, start, flags, measureOf(view));
    process.stdout.write(memoryText(survey, form, flags.largest === true));
    const isOverview = form === 'table' && prefix === '' && !flags.largest;
    if (isOverview) process.stdout.write(`\n${nodesText}`);
    if (survey.covered === 1) return;
    const sample = percentText(survey.covered, 1);
    note(`note: these are estimates from ${sample} of the keys; a longer --timeout reads more`);
  });
}

/** Reads pages until all keys with the percent-encoded prefix are covered, or the time is over. */
export async function readSurvey(
  api: MemberApi,
  prefix: string,
  { db, timeout }: Flags,
  by: Measure = 'bytes',
) {
  const stopAt = performance.now() + timeout;
  const progress = new Progress();
  const pageAt = (cursor: string): Promise<UsagePage> =>
    api.get(`${MEMORY_PATH}?${queryOf({ db: db ?? null, prefix, by }, cursor)}`);
  let last: Survey | null = null;
  try {
    for await (last of surveys(pageAt, by)) {
      if (performance.now() >= stopAt) break;
      const { covered, total } = last;
      progress.show('reading keys', Math.round(covered * total.keys), total.keys);
    }
  } finally {
    progress.erase();
  }
  return last!;
}

function memoryText(survey: Survey, form: OutputForm, isLargest: boolean): string {
  const largest = textIn(form, largestOf(survey, form));
  if (isLargest) return largest;
  const prefixes = textIn(form, prefixesOf(survey, form));
  if (form !== 'table') return prefixes;
  const { trees, indexes, otherBytes } = survey;
  const parts = trees.length === 0 ? ['No keys.\n'] : [prefixes, largest];
  if (survey.by === 'memoryBytes' && trees.length > 0)
    parts.push('These are ranked by memory, because that limit comes first.\n');
  if (indexes.largest.length > 0) parts.push(textIn(form, indexesOf(survey)));
  if (indexes.bytes > 0) parts.push(`All search indexes take ${sizeText(indexes.bytes)}.\n`);
  if (otherBytes > 0)
    parts.push(
      `etcd's keys, scripts and the cluster's own records take ${sizeText(otherBytes)}.\n`,
    );
  return parts.join('\n');
}

/** A node that is down or runs an older version has no figures. */
const nodesOf = ({ nodes }: ClusterView): Listing => ({
  columns: ['Node', ...Object.keys(CAPACITY_COLUMNS)].map((title) => column(title.toUpperCase())),
  rows: nodes.map(({ node, figures }) => [
    `${node}`,
    ...Object.values(CAPACITY_COLUMNS).map((textOf) =>
      figures?.capacity ? textOf(figures.capacity, sizeText) : '-',
    ),
  ]),
  items: nodes.map(({ node, figures }) => ({ node, ...figures?.capacity })),
});

const indexesOf = ({ indexes: { largest } }: Survey): Listing => ({
  columns: [column('SEARCH INDEX'), column('MEMORY', true)],
  rows: largest.map(({ name, bytes }) => [shown(name), sizeText(bytes)]),
  items: largest,
});

const shown = (key: string): string => printable(decodeKey(key));

function prefixesOf(survey: Survey, form: OutputForm): Listing {
  const branches = rowsOf(survey.trees);
  const forPeople = ([branch, depth]: [Branch, number]): string[] => [
    `${branch.db}`,
    `${'  '.repeat(depth)}${shown(branch.prefix)}*`,
    sizeText(branch.bytes),
    percentText(branch.bytes, survey.total.bytes),
    sizeText(branch.memoryBytes),
    percentText(branch.memoryBytes, survey.total.memoryBytes),
    `${branch.keys}`,
    percentText(branch.lastingBytes, branch.bytes),
    typesOf(branch)
      .map(([type, bytes]) => `${typeName(type)} ${percentText(bytes, branch.bytes)}`)
      .join(', '),
  ];
  const raw = ([it]: [Branch, number]): string[] =>
    [it.db, shown(it.prefix), it.bytes, it.keys, it.lastingBytes, it.memoryBytes].map(String);
  const figures = ['SIZE', 'SHARE', 'IN MEMORY', 'OF MEMORY', 'KEYS', 'NO EXPIRY'].map((title) =>
    column(title, true),
  );
  return {
    columns: [column('DB', true), column('PREFIX'), ...figures, column('TYPES')],
    rows: branches.map(form === 'raw' ? raw : forPeople),
    items: branches.map(([{ children, ...row }]) => row),
    whole: survey,
  };
}

function largestOf({ largest }: Survey, form: OutputForm): Listing {
  const size = form === 'raw' ? String : sizeText;
  const rows = largest.map(({ db, key, isCut, bytes, memoryBytes, type, isLasting }) => [
    `${db}`,
    `${shown(key)}${isCut ? '…' : ''}`,
    size(bytes),
    typeName(type),
    isLasting ? 'no' : 'yes',
    size(memoryBytes),
  ]);
  const columns = [column('DB', true), column('LARGEST KEYS'), column('SIZE', true)];
  const others = [column('TYPE'), column('EXPIRES'), column('IN MEMORY', true)];
  return { columns: [...columns, ...others], rows, items: largest };
}
