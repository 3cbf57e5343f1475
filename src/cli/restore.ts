/** `kv restore`: fills an empty cluster from a backup, or brings some keys back into a running one. */

import { type Command, Option } from 'commander';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { type Archive, isCold } from '../backup/archive.ts';
import { parseRevisions, planBefore, planOfEtcdRevisions } from '../backup/before.ts';
import { decryptablePlan } from '../backup/encryption/plan.ts';
import { entryNameText } from '../backup/entries/names.ts';
import { planWithout } from '../backup/entries/plan.ts';
import { withWatchdog } from '../backup/entries/watchdog.ts';
import { BackupError, expecting, runAction } from '../backup/failure.ts';
import { findArchives } from '../backup/finding.ts';
import { admitFiles } from '../backup/incomplete.ts';
import { DIVERGED_TEXT } from '../backup/joining.ts';
import { shortId } from '../backup/manifest.ts';
import { locate, type PlaceFlags } from '../backup/places/place.ts';
import { EtcdTarget } from '../backup/restore/etcd-target.ts';
import { RestoreLogin } from '../backup/restore/login.ts';
import { type MatchReport, type Move, restoreMatching } from '../backup/restore/match.ts';
import { Target } from '../backup/restore/target.ts';
import { restoreWhole, type WholeReport } from '../backup/restore/whole.ts';
import { covers, type Plan, planAt, planLatest } from '../backup/timeline.ts';
import { type Access, asFailure, clientOptionsOf, isDenial } from '../client/access.ts';
import type { Address } from '../client/address.ts';
import { routesOf } from '../client/endpoints.ts';
import { HttpCaller } from '../client/http-caller.ts';
import { revisionsText } from '../client/trail.ts';
import type { GroupRevision } from '../client/trail-types.ts';
import { escapePattern } from '../core/access/rights.ts';
import { SEARCH_DECLARATIONS } from '../core/features/search/holding.ts';
import { assignmentsIn, type SettingValues, settingText } from '../core/setting-table.ts';
import { listText } from '../operator/groups/texts.ts';
import { countText, leasedText, type Progress, sizeText } from '../terminal/progress.ts';
import { askYesOrNo } from '../terminal/question.ts';
import { type Moment, timeText } from '../terminal/time.ts';
import type { Account } from '../transfer/account.ts';
import { ClusterConnection } from '../transfer/connection.ts';
import { demandWhole } from '../transfer/failure.ts';
import { LongRequests } from '../transfer/long-requests.ts';
import { OPEN_COPY_FLAG, OPEN_COPY_HELP } from '../transfer/safety/open-copy.ts';
import { roomAt } from '../transfer/safety/room.ts';
import { WrittenKeys } from '../transfer/safety/written-keys.ts';
import { type EntryFlags, omissionsOf, withEntryFlags } from './backup/entry-flags.ts';
import {
  chooseArchive,
  clusterOption,
  identityOption,
  incompleteOption,
  moment,
  msOf,
  PLACE,
  withPlaceFlags,
} from './backup/flags.ts';
import { accessOf, type ClusterFlags, nodesOption, withAccess } from './options/access-flags.ts';
import { databaseNumber, integerWithin, timeoutOption, valueParser } from './options/arguments.ts';
import { httpAddressOrExit, httpOption } from './options/http-nodes.ts';
import { type MissingFlags, missingOption } from './options/missing-flag.ts';

const TIMEOUT_MS = 60_000;

interface Flags extends ClusterFlags, PlaceFlags, EntryFlags, MissingFlags {
  readonly http?: readonly Address[];
  readonly at?: Moment;
  readonly before?: readonly GroupRevision[];
  readonly occurrence?: number;
  readonly cluster?: string;
  readonly match?: string;
  readonly prefix?: string;
  readonly db?: number;
  readonly etcd?: true;
  readonly deleteNewer?: true;
  readonly toPrefix?: string;
  readonly toDb?: number;
  readonly overwrite?: true;
  readonly stopAtQueues?: true;
  readonly allowJobLoss?: true;
  readonly dryRun?: true;
  readonly keepUsers?: true;
  readonly oldUsers?: true;
  readonly allowOpenCopy?: true;
  readonly keepEtcdLeases?: true;
  readonly skipRefusedIndexes?: true;
  readonly trustClock?: true;
  readonly allowIncomplete?: true;
}

export function register(program: Command): void {
  const command = program
    .command('restore')
    .argument('<place>', PLACE)
    .option(
      '--at <time>',
      'restore the data as it was at this time, such as "2026-03-01 14:03:05" or "10m ago"',
      moment,
    )
    .option(
      '--occurrence <n>',
      'which occurrence of the --at time to use, if the clocks showed it more than once',
      integerWithin(1, 999),
    )
    .option(
      '--match <pattern>',
      'restore only the keys that match this Redis pattern, into a running cluster',
    )
    .addOption(
      new Option(
        '--prefix <text>',
        'restore only the keys with this prefix, into a running cluster',
      ).conflicts('match'),
    )
    .addOption(
      new Option(
        '--before <revisions>',
        'with --match or --prefix: restore the keys as they were before these revisions, which `kv audit` shows',
      )
        .argParser(revisions)
        .conflicts(['at', 'beforeEntry']),
    )
    .option(
      '--db <number>',
      'with --match or --prefix: restore only the keys of this database',
      databaseNumber,
    )
    .addOption(
      new Option(
        '--etcd',
        "with --match or --prefix: restore only etcd's keys; --before then takes a revision of etcd",
      ).conflicts(['db', 'toDb']),
    )
    .addOption(
      new Option(
        '--delete-newer',
        'with --etcd: also delete the matching keys that were created since, unless they have a lease',
      ).conflicts('toPrefix'),
    )
    .option(
      '--to-prefix <text>',
      'rename the restored keys: this text replaces --prefix, or with --match goes before each name',
    )
    .option(
      '--to-db <number>',
      'with --db: restore the keys into this other database',
      databaseNumber,
    )
    .option(
      '--overwrite',
      'with --match or --prefix: replace existing keys that have another value',
    )
    .option(
      '--stop-at-queues',
      'with --match or --prefix: if queues may have new jobs, stop without asking at a terminal',
    )
    .addOption(
      new Option(
        '--allow-job-loss',
        'with --match or --prefix: go on although lists, sorted sets or streams have new contents, which --overwrite then deletes',
      ).conflicts(['stopAtQueues', 'etcd']),
    )
    .option('--dry-run', 'show what would change, and write nothing')
    .option('--keep-users', "leave the cluster's users as they are")
    .addOption(
      new Option(
        '--old-users',
        'restore the users and passwords of that moment, and not the latest',
      ).conflicts(['keepUsers', 'match', 'prefix']),
    )
    .option(OPEN_COPY_FLAG, OPEN_COPY_HELP)
    .option(
      '--keep-etcd-leases',
      "with --match or --prefix: also restore etcd's leases and their keys, as a whole restore does",
    )
    .addOption(
      new Option(
        '--skip-refused-indexes',
        'leave out the search indexes that the cluster cannot hold, such as those that would span its groups',
      ).conflicts(['match', 'prefix']),
    )
    .option('--trust-clock', "restore although the cluster's clock is before the backup's end")
    .addOption(incompleteOption('restore a backup or a moment that lacks keys'))
    .addOption(missingOption())
    .addOption(identityOption())
    .addOption(clusterOption())
    .addOption(nodesOption())
    .addOption(httpOption(', used to restore settings'))
    .addOption(timeoutOption(TIMEOUT_MS));
  withPlaceFlags(withAccess(withEntryFlags(command))).action((place: string, given: Flags) => {
    const { prefix } = given;
    const flags = prefix === undefined ? given : { ...given, match: `${escapePattern(prefix)}*` };
    const misuse = misuseIn(flags);
    if (misuse !== null) command.error(`error: ${misuse}`);
    const http = () => flags.http ?? flags.nodes.map((node) => httpAddressOrExit(node, command));
    return runAction((account) => withWatchdog(() => restore(place, flags, http, account)));
  });
}

/** Returns the message for the first flag that lacks another, or that would have no effect. */
function misuseIn(flags: Flags): string | null {
  const { at, occurrence, before, db, toPrefix, toDb, overwrite, etcd } = flags;
  if (occurrence !== undefined && at === undefined) return '--occurrence needs --at';
  if (flags.match === undefined) {
    if ([overwrite, db, toPrefix, toDb].some((it) => it !== undefined))
      return '--overwrite, --db, --to-prefix and --to-db need --match or --prefix';
    if (before !== undefined) return '--before needs --match or --prefix';
    if (flags.stopAtQueues || flags.allowJobLoss)
      return '--stop-at-queues and --allow-job-loss need --match or --prefix';
    if (etcd) return '--etcd needs --match or --prefix';
  } else if (toDb !== undefined && db === undefined) {
    return '--to-db needs --db, because two databases may have the same key';
  } else if (flags.keepUsers || flags.trustClock) {
    return '--keep-users and --trust-clock have no effect with --match or --prefix';
  }
  if (flags.deleteNewer && !etcd) return '--delete-newer needs --etcd';
  if (etcd && before?.some(({ group }) => group !== 0))
    return 'with --etcd, --before takes one revision of etcd';
  const isOnlyRedis = !etcd && (db ?? before) !== undefined;
  return flags.keepEtcdLeases && isOnlyRedis
    ? '--keep-etcd-leases has no effect on a restore of Redis keys'
    : null;
}

const revisions = valueParser('a revision, or GROUP:REVISION with commas', parseRevisions);

async function restore(
  place: string,
  flags: Flags,
  http: () => readonly Address[],
  account: Account,
) {
  account.allow(flags.allowMissing);
  const archives = await findArchives(await locate(place, flags), flags.cluster, account.progress);
  const access = await accessOf(flags);
  const { timeout: timeoutMs, match } = flags;
  const routes = await routesOf(flags.nodes, access);
  const reached = { nodes: flags.nodes, access, timeoutMs };
  const login = new RestoreLogin(reached, flags.allowOpenCopy === true, account.progress);
  const newClient = () => {
    const options = clientOptionsOf({ ...routes.access, login: login.access.login });
    const long = new LongRequests(flags.nodes, timeoutMs, login.access);
    return [new ApexClient(routes.addresses, { ...options, timeoutMs }), long] as const;
  };
  const target = new Target(...newClient());
  const [written, connection] = [
    new WrittenKeys(),
    new ClusterConnection(flags.nodes, timeoutMs, access),
  ];
  const etcdTarget = new EtcdTarget(routes.addresses, routes.access, timeoutMs);
  try {
    const omissions = omissionsOf(flags, account.progress);
    const complete = await planOf(archives, flags, target, account);
    const plan = await decryptablePlan(
      omissions === null ? complete : planWithout(complete, omissions),
      account.progress,
    );
    const allowsIncomplete = flags.allowIncomplete === true;
    const job = { plan, target, account, isDryRun: flags.dryRun === true, allowsIncomplete };
    admitFiles(job);
    const { before } = flags;
    const when = before
      ? `before revision ${revisionsText(before)}`
      : `as of ${timeText(plan.time)}`;
    account.progress.say(`reading cluster ${plan.archive.id} ${when}`);
    await login.demandClosed(job, match === undefined && !flags.keepUsers);
    if (match === undefined) {
      const secure = async (users: readonly string[]): Promise<void> => {
        if (await login.secure(users)) await target.replaceClient(...newClient());
      };
      const changeSettings = (change: SettingValues) =>
        configure(http(), login.access, change, timeoutMs);
      const room = () => {
        const cluster = new ClusterConnection(flags.nodes, timeoutMs, login.access);
        return roomAt(cluster).finally(() => cluster.close());
      };
      const choices = {
        trustsClock: flags.trustClock === true,
        keepsUsers: flags.keepUsers === true,
        takesOldUsers: flags.oldUsers === true,
        skipsRefusedIndexes:
          flags.skipRefusedIndexes === true || account.allows(SEARCH_DECLARATIONS),
      };
      reportWhole(
        await restoreWhole({ ...job, ...choices, changeSettings, secure, room }),
        job.isDryRun,
        account.progress,
      );
      if (!job.isDryRun) demandWhole(account, 'The cluster is open, and has all the rest.');
    } else {
      const [pattern, database] = [Buffer.from(match), flags.db ?? null];
      const overwrites = flags.overwrite === true;
      const words = ['RESTORE', match, 'FROM', plan.archive.id, ...when.split(' ')];
      words.push(...choicesOf(flags));
      if (!job.isDryRun && !(await target.note(words))) {
        account.progress.say(
          'note: without the right admin, this restore is not in the audit trail',
        );
      }
      const confirm = async () =>
        !flags.stopAtQueues &&
        !overwrites &&
        (await askYesOrNo('Restore the other keys in place?')) === true;
      const allowsJobLoss = flags.allowJobLoss === true;
      const choices = {
        pattern,
        database,
        overwrites,
        move: moveOf(flags),
        allowsJobLoss,
        confirm,
      };
      const etcd = {
        target: etcdTarget,
        isAlone: flags.etcd === true,
        before: before?.[0]?.revision ?? null,
        keepsLeases: flags.keepEtcdLeases === true,
        deletesNewer: flags.deleteNewer === true,
      };
      const report = await restoreMatching({ ...job, ...choices, written, etcd });
      await written.demandPresent(connection, account);
      reportMatch(report, flags, account.progress);
    }
  } finally {
    connection.close();
    etcdTarget.close();
    await Promise.all([target.close(), written.close()]);
    await login.close();
  }
}

/** The flags that decide which keys a restore writes, for its record. */
function choicesOf(flags: Flags): string[] {
  const { db, toPrefix, toDb, overwrite, skipEntry, beforeEntry } = flags;
  const given = Object.entries({ '--db': db, '--to-prefix': toPrefix, '--to-db': toDb });
  const words = given.flatMap(([flag, value]) => (value === undefined ? [] : [flag, `${value}`]));
  for (const name of skipEntry ?? []) words.push('--skip-entry', entryNameText(name));
  for (const name of beforeEntry ?? []) words.push('--before-entry', entryNameText(name));
  if (flags.etcd) words.push('--etcd');
  if (flags.allowJobLoss) words.push('--allow-job-loss');
  if (flags.deleteNewer) words.push('--delete-newer');
  if (flags.keepEtcdLeases) words.push('--keep-etcd-leases');
  return overwrite ? [...words, '--overwrite'] : words;
}

function moveOf({ prefix = '', toPrefix = prefix, toDb }: Flags): Move | null {
  if (toPrefix === prefix && toDb === undefined) return null;
  const cutBytes = Buffer.byteLength(prefix);
  return { prefix: Buffer.from(toPrefix), cutBytes, database: toDb ?? null };
}

/** `follow` may already archive the new, empty cluster. Only --match wants the target's own. */
async function planOf(
  archives: Archive[],
  flags: Flags,
  target: Target,
  account: Account,
): Promise<Plan> {
  const ms = flags.at === undefined ? null : msOf('--at', flags.at, account.progress);
  const status =
    archives.length > 1 ? await target.status(0).catch(expecting('FORBIDDEN', 'READ_ONLY')) : null;
  const own = status === null || status instanceof BackupError ? null : shortId(status.cluster);
  const isOwn = ({ id }: Archive): boolean => id === own;
  const hasTime = (archive: Archive): boolean => ms !== null && covers(archive, ms);
  const archive =
    flags.match === undefined
      ? chooseArchive(archives, (it) => !isOwn(it), hasTime)
      : chooseArchive(archives, hasTime, isOwn);
  if (flags.before !== undefined && flags.etcd) return planOfEtcdRevisions(archive);
  if (flags.before !== undefined) return planBefore(archive, flags.before);
  const plan = ms === null ? planLatest(archive) : planAt(archive, ms, flags.occurrence ?? null);
  if (ms === null) {
    for (const note of notesOn(plan)) account.progress.say(`note: ${note}`);
    // Every group of the plan may come from a later backup of the cluster's new history.
    const isOfLog = plan.groups.some(({ bases }) => bases[0]!.manifest.origin === 'follow');
    if (archive.head?.hasDiverged && isOfLog) {
      account.miss({ part: 'latest writes', text: DIVERGED_TEXT, count: null });
      demandWhole(account, 'Nothing was written.');
    }
  }
  for (const { name } of archive.unreadable.filter(isCold)) {
    account.progress.say(
      `note: passing over ${archive.place.pathOf(name)}, which is in cold storage`,
    );
  }
  return plan;
}

/** Says where the latest state comes from, if the place leaves a choice. */
function notesOn({ archive, groups }: Plan): string[] {
  const notes: string[] = [];
  if (archive.head === null && archive.fulls.length === 1) return notes;
  for (const full of archive.fulls.filter(({ manifest }) => manifest.origin === 'recover')) {
    const taken = groups.filter(({ bases }) => bases.includes(full)).map(({ group }) => group);
    const part = taken.length === groups.length ? 'all data' : listText('group', taken);
    notes.push(
      taken.length === 0
        ? `passing over ${full.path}, which has no later entries than the other files`
        : `taking ${part} from ${full.path}, which has later entries than the other files`,
    );
  }
  return notes;
}

function reportWhole(report: WholeReport | null, isDryRun: boolean, progress: Progress): void {
  if (report === null) {
    progress.print(
      `${isDryRun ? 'would end' : 'ended'} the earlier restore, which has all its keys`,
    );
    return;
  }
  const { keys, expired, leased, indexes, scripts, libraries, users } = report;
  if (leased > 0) progress.say(leasedText(leased));
  for (const [setting, value] of assignmentsIn({ ...report.settings, ...report.lateSettings })) {
    const { name } = setting;
    const text = name === 'quota' ? sizeText(value as number) : settingText(setting, value);
    progress.print(`${isDryRun ? 'would set' : 'set'} ${name} to ${text}`);
  }
  const incomplete =
    report.incomplete === 0 ? '' : `; left out elements of ${countText(report.incomplete, 'key')}`;
  const code = libraries === 0 ? '' : `, ${countText(libraries, 'library', 'libraries')}`;
  const { searchIndexes, undeclared } = report;
  const search =
    searchIndexes === 0 ? '' : `, ${countText(searchIndexes, 'search index', 'search indexes')}`;
  const lacking =
    undeclared === 0
      ? ''
      : `; left out ${countText(undeclared, 'search index or alias', 'search indexes or aliases')}`;
  const parts = `${countText(keys, 'key')}, ${countText(indexes, 'index', 'indexes')}${search}, ${countText(scripts, 'script')}${code} and ${countText(users, 'user')}`;
  progress.print(
    `${isDryRun ? 'would restore' : 'restored'} ${parts}; ${expired} had expired since${tooLongText(report)}${incomplete}${lacking}`,
  );
}

const tooLongText = ({ tooLong }: WholeReport | MatchReport): string =>
  tooLong === 0 ? '' : `; left out ${countText(tooLong, 'key')} with too long a name or element`;

function reportMatch(report: MatchReport, flags: Flags, progress: Progress): void {
  const { dryRun, at, before, etcd } = flags;
  const { restored, overwritten, equal, conflict, expired, leased } = report;
  const [verb, other] = dryRun ? ['would restore', 'overwrite'] : ['restored', 'overwrote'];
  const left = `${equal} equal, ${conflict} in conflict, ${expired} expired${tooLongText(report)}`;
  progress.say(`${verb} ${countText(restored, 'key')} and ${other} ${overwritten}; ${left}`);
  if (restored + overwritten + equal + conflict + expired + leased + report.tooLong === 0) {
    const advice = (at ?? before) === undefined ? '; name a time before the mistake with --at' : '';
    const hint = before !== undefined && !etcd ? '; for a revision of etcd, add --etcd' : '';
    throw new BackupError(
      'BACKUP_NOT_FOUND',
      `no key matched the pattern at that time${advice}${hint}`,
    );
  }
  if (conflict === 0 || dryRun) return;
  throw new BackupError(
    'RESTORE_CONFLICT',
    `${countText(conflict, 'key has', 'keys have')} another value`,
  );
}

/** Only the leader takes settings. Setting them twice is harmless. */
async function configure(
  nodes: readonly Address[],
  access: Access,
  change: SettingValues,
  timeoutMs: number,
) {
  try {
    await new HttpCaller(nodes, { access, timeoutMs, tool: 'restore' }).call({
      path: '/api/v1/config',
      body: change,
      isRepeatable: true,
      retryForMs: timeoutMs,
      asksNextAfter: (code) => !isDenial(code),
      mayPass: ({ code }) => !isDenial(code),
    });
  } catch (error) {
    const { code, detail } = asFailure(error);
    if (isDenial(code)) throw new BackupError(code, detail);
    throw new BackupError('UNAVAILABLE', `no leader takes the backup's settings: ${detail}`);
  }
}
