/**
 * `kv group check`: watches a cluster of one group for requests that several groups would refuse, and
 * proposes the prefixes to spread.
 */

import type { Command } from 'commander';
import { EXIT } from '../../base/exit.ts';
import { exactDurationText, parseDuration } from '../../base/quantities.ts';
import { type Access, asFailure, isDenial } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { httpAddressOf } from '../../client/http.ts';
import { codeOf } from '../../client/refusals.ts';
import { type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import { CROSSINGS_MS_MAX } from '../../core/protocol/resp/commands/crossslot.ts';
import { column, formOf, type Listing, type OutputForm, textIn } from '../../terminal/output.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import { runTransfer, TransferFailure } from '../../transfer/failure.ts';
import { isFailure, MemberApi } from '../member/cluster.ts';
import { readSurvey } from '../memory.ts';
import { accessOf, type ClusterFlags, nodesOption, withAccess } from '../options/access-flags.ts';
import { addresses, outputOption, timeoutOption, valueParser } from '../options/arguments.ts';
import { httpOption } from '../options/http-nodes.ts';
import { spreadPrefixesParser, tagPatternsParser } from '../serve/groups.ts';
import { candidatesIn, proposalText } from './proposal.ts';

const FOR_MS = 60_000;
const TIMEOUT_MS = 10_000;
/** The sizes of the prefixes are estimated from the keys that this time covers. */
const SURVEY_MS = 5000;

interface Flags extends ClusterFlags {
  readonly for?: number;
  readonly tagPatterns?: string;
  readonly spreadPrefixes?: string;
  readonly http?: readonly Address[];
  readonly output?: OutputForm;
}

interface Kind {
  count: number;
  readonly command: string;
  readonly keys: readonly string[];
}

const span = valueParser('a duration of up to 24h, like 90s or 10m', (text) => {
  const ms = parseDuration(text) ?? 0;
  return ms > 0 && ms <= CROSSINGS_MS_MAX ? ms : null;
});

export function addCheck(group: Command): void {
  const command = group
    .command('check')
    .description(
      'watch a cluster with one group, list the requests that several groups would refuse, and propose prefixes to spread',
    )
    .option('--for <duration>', 'how long to watch, unless Ctrl-C ends it (default: 1m)', span)
    .option(
      '--tag-patterns <patterns>',
      "check with these tag patterns instead of the cluster's setting",
      tagPatternsParser,
    )
    .option(
      '--spread-prefixes <prefixes>',
      "check with these spread prefixes instead of the cluster's setting",
      spreadPrefixesParser,
    )
    .addOption(nodesOption())
    .addOption(httpOption())
    .addOption(timeoutOption(TIMEOUT_MS))
    .addOption(outputOption());
  withAccess(command).action((flags: Flags) =>
    runTransfer((account) => check(flags, account.progress)),
  );
}

async function check(flags: Flags, progress: Progress): Promise<number> {
  const { for: forMs = FOR_MS, tagPatterns, spreadPrefixes } = flags;
  const access = await accessOf(flags);
  const ask = async (nodes: readonly Address[], words: Word[]) => {
    const connection = new ClusterConnection(nodes, flags.timeout, access);
    const replies = await connection.send([words]).finally(() => connection.close());
    return accepted(replies[0]!);
  };
  // A lone node may not know its address.
  const { items } = await ask(flags.nodes, ['MEMBER', 'LIST']);
  const members =
    items.length < 2 ? [flags.nodes] : items.map((it) => addresses(textOf(it.items[1]!)!));
  const askAll = (words: Word[]) => Promise.all(members.map((it) => ask(it, words)));

  const survey = await surveyOf(flags, access, progress);
  const candidates = survey === null ? [] : candidatesIn(survey);
  const start = [
    ...['CROSSSLOT', 'START', `${forMs}`],
    ...(tagPatterns === undefined ? [] : [tagPatterns]),
    ...(spreadPrefixes === undefined ? [] : ['SPREAD', spreadPrefixes]),
  ];
  const asked = candidates.map(({ prefix }) => prefix).join(' ');
  await askAll(asked === '' ? start : [...start, 'CANDIDATES', asked]);
  progress.say(`watching ${countText(members.length, 'node')} for ${exactDurationText(forMs)}`);
  await timeOrInterrupt(forMs);
  const reports = await askAll(['CROSSSLOT', 'REPORT']);
  // This clears the report, so one pipeline of both would not be repeatable.
  await askAll(['CROSSSLOT', 'START', '0']);

  const sumOf = (at: number): number =>
    reports.reduce((sum, it) => sum + numberOf(it.items[at]!), 0);
  const kinds = merged(reports.flatMap((it) => it.items[2]!.items));
  const refused = kinds.reduce((sum, { count }) => sum + count, sumOf(1));
  const form = formOf(flags.output);
  if (kinds.length > 0 || form === 'json') process.stdout.write(textIn(form, listingOf(kinds)));
  const unlisted = sumOf(1) === 0 ? '' : `; ${sumOf(1)} of them are not listed`;
  progress.say(
    `several groups would refuse ${refused} of ${countText(sumOf(0), 'request')}${unlisted}`,
  );
  if (survey !== null && reports.every(({ items }) => items.length > 3)) {
    const combined = reports.flatMap(({ items }) => items[3]!.items.map((it) => textOf(it)!));
    progress.say(proposalText(candidates, new Set(combined), survey.total.bytes));
  }
  return refused === 0 ? EXIT.OK : EXIT.ERROR;
}

/** The check itself needs no HTTP, so it goes on without the sizes. */
async function surveyOf({ http, nodes }: Flags, access: Access, progress: Progress) {
  const api = new MemberApi(http ?? nodes.flatMap((it) => httpAddressOf(it) ?? []), access);
  const survey = await readSurvey(api, '', { timeout: SURVEY_MS }).catch(asFailure);
  if (!isFailure(survey)) return survey;
  progress.say(`note: no prefixes are proposed, because their sizes are unknown: ${survey.detail}`);
  return null;
}

function accepted(reply: RespReply): RespReply {
  if (reply.kind !== '-') return reply;
  const text = textOf(reply)!;
  const exit = isDenial(codeOf(reply)) ? EXIT.NOT_AUTHORISED : EXIT.ERROR;
  throw new TransferFailure(exit, `a node refused the check: ${text}`);
}

function timeOrInterrupt(ms: number): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      process.off('SIGINT', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    process.on('SIGINT', end);
  });
}

const numberOf = (reply: RespReply): number => Number(textOf(reply));

/** The most frequent kind comes first. */
function merged(rows: readonly RespReply[]): Kind[] {
  const kinds = new Map<string, Kind>();
  for (const { items } of rows) {
    const [count, name, command, ...examples] = items;
    const keys = examples.map(({ value }) => printable(value!));
    const first = { count: 0, command: textOf(command!)!, keys };
    kinds.getOrInsert(textOf(name!)!, first).count += numberOf(count!);
  }
  return [...kinds.values()].sort((left, right) => right.count - left.count);
}

const listingOf = (kinds: readonly Kind[]): Listing => ({
  columns: [column('count', true), column('command'), column('a key'), column('another key')],
  rows: kinds.map(({ count, command, keys: [one = '(all keys)', other = ''] }) => [
    `${count}`,
    command,
    one,
    other,
  ]),
  items: kinds,
});
