/** `kv backup`: takes backups of a running cluster, archives its log, and looks into both. */

import { isUtf8 } from 'node:buffer';
import { type Command, Option } from 'commander';
import { Archiver } from '../backup/archiving/archiver.ts';
import { serveMetrics } from '../backup/archiving/metrics.ts';
import { labelsText } from '../backup/encryption/keys.ts';
import { demandRecipients } from '../backup/encryption/plain-guard.ts';
import { BackupError, expecting, runAction } from '../backup/failure.ts';
import { findArchives } from '../backup/finding.ts';
import { takeFull } from '../backup/full.ts';
import { historyOf, type KeyEvent } from '../backup/history.ts';
import { demandSuccessor, keeping, setBackText } from '../backup/incomplete.ts';
import { DIVERGED_TEXT } from '../backup/joining.ts';
import { type FullManifest, fullName, headName, shortId } from '../backup/manifest.ts';
import { demandListed, locate, type PlaceFlags } from '../backup/places/place.ts';
import { Source } from '../backup/source.ts';
import { holesOf, holeText } from '../backup/timeline.ts';
import { BACKED_UP_PARTS, verifyArchive } from '../backup/verify.ts';
import { exactDurationText } from '../base/quantities.ts';
import { type Address, addressText } from '../client/address.ts';
import { typeName } from '../core/apply/data-types.ts';
import { formOf, type OutputForm, printFailure } from '../terminal/output.ts';
import { countText, type Progress } from '../terminal/progress.ts';
import { escapeControls, printable, printableJson } from '../terminal/quoting.ts';
import { type Moment, timeText } from '../terminal/time.ts';
import type { Account } from '../transfer/account.ts';
import { demandWhole } from '../transfer/failure.ts';
import { isOneValue } from '../transfer/parts.ts';
import {
  chooseArchive,
  clusterOption,
  encryptToOption,
  freeName,
  identityOption,
  incompleteOption,
  moment,
  msOf,
  PLACE,
  plainOption,
  removeOutline,
  replacedIn,
  spanOption,
  withPlaceFlags,
  writtenText,
} from './backup/flags.ts';
import { listingText, rowsOf } from './backup/listing.ts';
import { type AccessFlags, accessOf } from './options/access-flags.ts';
import {
  addresses,
  databaseNumber,
  outputOption,
  size,
  timeoutOption,
} from './options/arguments.ts';
import { nodesIn, withNodeFlags } from './options/http-nodes.ts';
import { type MissingFlags, missingOption } from './options/missing-flag.ts';
import { stopSignal } from './serve/signals.ts';

const TIMEOUT_MS = 60_000;
const SHOWN_BYTES_MAX = 200;
/** The last time that a Date can hold. A key may expire later. */
const DATE_MS_MAX = 8.64e15;

interface Flags extends AccessFlags, PlaceFlags, MissingFlags {
  readonly force?: true;
  readonly allowIncomplete?: true;
  readonly allowPlain?: true;
  readonly timeout: number;
  readonly cluster?: string;
  readonly output?: OutputForm;
  readonly interval: number;
  readonly snapshotEvery: number;
  readonly keep?: number;
  readonly buffer: number;
  readonly metrics?: Address;
  readonly db?: number;
  readonly etcd?: true;
  readonly since?: Moment;
  readonly until?: Moment;
}

type Action = (command: Command, flags: Flags, account: Account) => Promise<void>;

export function register(program: Command): void {
  const backup = program.command('backup');
  const add = (name: string, description: string, action: Action): Command => {
    const command = backup.command(name).description(description).argument('<place>', PLACE);
    return command.action(() => runAction((account) => action(command, command.opts(), account)));
  };
  const commands = [
    withNodeFlags(add('create', 'write a consistent backup', create))
      .addOption(encryptToOption())
      .addOption(plainOption())
      .option('--force', 'replace the backup file if it exists')
      .addOption(incompleteOption('back up a cluster that is being filled, or that has lost keys'))
      .addOption(missingOption())
      .addOption(timeoutOption(TIMEOUT_MS)),
    withNodeFlags(add('follow', 'archive every write, for a restore to any moment', follow))
      .addOption(encryptToOption())
      .addOption(plainOption())
      .addOption(
        spanOption('--interval <duration>', 'how often new writes are stored in the archive', '5s'),
      )
      .addOption(spanOption('--snapshot-every <duration>', 'how often a snapshot is taken', '6h'))
      .addOption(
        spanOption(
          '--keep <duration>',
          "how far back a restore can go (default: the archive's own, and 7d for a new one)",
        ),
      )
      .addOption(
        new Option(
          '--buffer <size>',
          'memory for writes that wait while the archive is unreachable',
        )
          .argParser(size)
          .default(size('256MiB'), '256MiB'),
      )
      .option('--metrics <address>', 'serve /metrics at this HOST:PORT', (it) => addresses(it)[0]),
    add('list', 'show what can be restored', list)
      .addOption(identityOption())
      .addOption(clusterOption())
      .addOption(outputOption()),
    add('verify', 'read and replay the backups, and report each fault', verify)
      .addOption(missingOption())
      .addOption(identityOption())
      .addOption(clusterOption()),
    add('history', "print a key's changes, with their times", history)
      .argument('<key>', 'the key whose changes to print')
      .addOption(identityOption())
      .option(
        '--db <number>',
        "show only the Redis key in this database (default: database 0, and etcd's key)",
        databaseNumber,
      )
      .addOption(new Option('--etcd', "show only etcd's key").conflicts('db'))
      .option('--since <time>', 'leave out the changes before this time', moment)
      .option('--until <time>', 'leave out the changes after this time', moment)
      .addOption(missingOption())
      .addOption(clusterOption())
      .addOption(outputOption('raw').choices(['raw', 'jsonl'])),
  ];
  for (const command of commands) withPlaceFlags(command);
}

const sourceOf = async (command: Command, flags: Flags, patienceMs: number): Promise<Source> =>
  await Source.open(nodesIn(command), await accessOf(flags), 'backup', patienceMs);

const archivesOf = async ({ args }: Command, flags: Flags, progress: Progress) =>
  await findArchives(await locate(args[0]!, flags), flags.cluster, progress);

const create: Action = async (command, flags, account) => {
  const location = await locate(command.args[0]!, flags);
  const source = await sourceOf(command, flags, flags.timeout);
  const usual = fullName(source.cluster, 'create', Date.now());
  const { place } = location;
  if (!flags.allowPlain) await demandRecipients(location);
  const name = await freeName(location, usual, flags.force === true);
  const allowsIncomplete = flags.allowIncomplete === true;
  const old =
    flags.force && !allowsIncomplete ? await replacedIn(location, account.progress) : null;
  const check = (next: FullManifest) => old && demandSuccessor(place.pathOf(name), old, next);
  // The cluster's history must have the file's last entries. Those from `recover` may be uncommitted.
  const earlier =
    old !== 'unread' && old?.cluster === source.cluster && old.origin !== 'recover'
      ? old.groups
      : [];
  const signal = stopSignal();
  account.allow(flags.allowMissing);
  try {
    const taking = {
      earlier,
      source,
      account,
      patienceMs: flags.timeout,
      signal,
      allowsIncomplete,
      lost: { wants: null, isLeftOut: false },
    };
    const written = await takeFull({ place, name, origin: 'create', check }, taking);
    if (flags.allowPlain) await removeOutline(location);
    account.progress.print(escapeControls(writtenText(place.pathOf(name), written)));
    // A job of cron would mail every line on stderr.
    if (process.stderr.isTTY)
      account.progress.say(`the backup carries: ${BACKED_UP_PARTS.join(', ')}`);
    demandWhole(account, 'The file has all other values, and can be restored.');
  } catch (error) {
    if (error instanceof BackupError && error.code === 'BACKUP_DIVERGED') {
      throw keeping(setBackText(place.pathOf(name)));
    }
    if (!signal.aborted) throw error;
    account.progress.say('interrupted; nothing was kept');
    process.exitCode = signal.reason;
  }
};

const follow: Action = async (command, flags, account) => {
  const { place, file } = await locate(`${command.args[0]!.replace(/(?<=.)\/*$/, '/')}`, flags);
  if (file !== null) throw new BackupError('BAD_PLACE', 'an archive needs a folder or a prefix');
  const source = await sourceOf(command, flags, TIMEOUT_MS);
  // An archive that exists decides by its own head whether it may go on without keys (start.ts).
  const isNew = (await place.list(headName(source.cluster))).length === 0;
  if (isNew && !flags.allowPlain) await demandRecipients({ place, file });
  const { interval: intervalMs, snapshotEvery: snapshotEveryMs, keep: keepMs, metrics } = flags;
  const options = { intervalMs, snapshotEveryMs, keepMs, bufferBytes: flags.buffer };
  let follower = await Archiver.open(place, source, options, account);
  const server = metrics === undefined ? null : await serveMetrics(() => follower, metrics);
  const stop = stopSignal();
  const served = metrics === undefined ? '' : `, metrics at ${addressText(metrics)}`;
  account.progress.say(
    `archiving cluster ${shortId(source.cluster)} to ${place.pathOf('')}${served}`,
  );
  const kept = follower.writer.keepMs;
  account.progress.say(
    kept === undefined
      ? 'warning: the archive names no retention, so it grows until one run gives it, as with --keep 7d'
      : `keeping ${exactDurationText(kept)}`,
  );
  if (place.recipients !== undefined) {
    account.progress.say(`encrypting to ${labelsText(place.recipients.labels)}`);
    if (follower.writer.archive.fulls.some(({ manifest }) => manifest.recipients === undefined)) {
      account.progress.say('note: the earlier files in this place stay unencrypted');
    }
  }
  try {
    for (;;) {
      const mismatch = await follower.run(stop).catch(expecting('BACKUP_DIVERGED'));
      if (mismatch === undefined) break;
      if (server === null || stop.aborted) throw mismatch;
      // Only a process that stays can keep its alert firing.
      const status = printFailure(mismatch);
      account.progress.say(
        'nothing is archived now. This process stays to serve apex_backup_diverged',
      );
      if (!(await follower.untilSameHistory(stop))) {
        process.exitCode = status;
        return;
      }
      account.progress.say(
        'the cluster has the history of the archive again, so archiving goes on',
      );
      follower = await Archiver.open(place, source, options, account);
    }
  } finally {
    server?.close().closeAllConnections();
  }
  await demandListed(place, headName(source.cluster));
  account.progress.say('stopped; everything that was read is stored');
};

const list: Action = async (command, flags, account) => {
  const archives = await archivesOf(command, flags, account.progress);
  account.progress.print(listingText(archives.flatMap(rowsOf), formOf(flags.output)));
  for (const { id } of archives.filter(({ head }) => head?.hasDiverged)) {
    account.progress.say(`note: cluster ${id}: ${DIVERGED_TEXT}`);
  }
};

const verify: Action = async (command, flags, account) => {
  account.allow(flags.allowMissing);
  let [count, checked, passed] = [0, 0, 0];
  for (const archive of await archivesOf(command, flags, account.progress)) {
    const [cold, held] = [new Set<string>(), new Map<string, number>()];
    const faults = await verifyArchive(archive, account.progress, cold, held);
    for (const name of cold)
      account.progress.print(`cold: ${escapeControls(archive.place.pathOf(name))}`);
    const lacks = holesOf(archive).flatMap((it) => (it.isGap ? `gap: ${holeText(it)}` : []));
    if (archive.head?.hasDiverged) lacks.push(`diverged: ${DIVERGED_TEXT}`);
    for (const line of lacks) account.progress.print(line);
    account.miss({ part: 'moments', text: null, count: lacks.length });
    account.miss({ part: 'cold files', text: null, count: cold.size });
    for (const fault of faults) account.progress.print(`fault: ${escapeControls(fault)}`);
    const [fulls = 0, logs = 0] = [archive.fulls, archive.logs].map(
      (files) => files.filter(({ name }) => !cold.has(name)).length,
    );
    const files = `${countText(fulls, 'snapshot')} and ${countText(logs, 'log file')}`;
    const rest = cold.size === 0 ? '' : `; not checked: ${countText(cold.size, 'cold file')}`;
    const isAllCold = cold.size > 0 && fulls + logs === 0;
    const isChecked = !isAllCold && (cold.size === 0 || account.allows('cold files'));
    if (faults.length === 0 && isChecked && (lacks.length === 0 || account.allows('moments')))
      account.progress.print(`ok: cluster ${archive.id}, ${files}${rest}`);
    const parts = [...held].map(([part, items]) => `${part} ${items}`);
    if (parts.length > 0) account.progress.say(`the newest snapshot holds: ${parts.join(', ')}`);
    count += faults.length;
    checked += fulls + logs;
    passed += cold.size;
  }
  if (count > 0) throw new BackupError('BACKUP_DAMAGED', `found ${countText(count, 'fault')}`);
  if (checked === 0 && passed > 0) throw new BackupError('BACKUP_COLD', 'no file could be checked');
};

const history: Action = async (command, flags, account) => {
  const archive = chooseArchive(await archivesOf(command, flags, account.progress));
  account.allow(flags.allowMissing);
  const since = flags.since === undefined ? 0 : msOf('--since', flags.since, account.progress);
  const until =
    flags.until === undefined ? Infinity : msOf('--until', flags.until, account.progress);
  for (const hole of holesOf(archive).filter(({ from, to }) => to >= since && from <= until)) {
    account.miss({ part: 'moments', text: `the archive lacks ${holeText(hole)}` });
  }
  for (const { error } of archive.unreadable) account.progress.say(`note: ${error.detail}`);
  let wasLeased = false;
  const print = (event: KeyEvent): void => {
    wasLeased ||= event.state?.isLeased === true;
    account.progress.print(flags.output === 'jsonl' ? eventJson(event) : eventText(event));
  };
  const [ofRedis, ofEtcd] = [new KeyLines(print), new KeyLines(print)];
  const report = (event: KeyEvent) =>
    (event.etcdRevision === undefined ? ofRedis : ofEtcd).add(event);
  const key = Buffer.from(command.args[1]!);
  const apis = { database: flags.etcd ? null : (flags.db ?? 0), wantsEtcd: flags.db === undefined };
  await historyOf(archive, { key, ...apis, since, until, progress: account.progress, report });
  if (!ofRedis.hasKey && !ofEtcd.hasKey) (flags.etcd ? ofEtcd : ofRedis).flush();
  if (wasLeased) account.progress.say('note: a restore leaves the key out while it is leased');
};

/** Holds back the snapshots that lack the key until it appears. So an API without that key prints nothing. */
class KeyLines {
  hasKey = false;
  readonly #held: KeyEvent[] = [];
  readonly #print: (event: KeyEvent) => void;

  constructor(print: (event: KeyEvent) => void) {
    this.#print = print;
  }

  add(event: KeyEvent): void {
    this.#held.push(event);
    this.hasKey ||= event.state !== null || event.event !== 'snapshot';
    if (this.hasKey) this.flush();
  }

  flush(): void {
    for (const event of this.#held.splice(0)) this.#print(event);
  }
}

const expiryText = (ms: number): string => (ms > DATE_MS_MAX ? `${ms}` : timeText(ms));

function eventText(event: KeyEvent): string {
  const { etcdRevision } = event;
  if (etcdRevision === undefined) return changeText(event);
  return `${changeText(event)}\t${etcdRevision === 0 ? 'etcd' : `etcd revision ${etcdRevision}`}`;
}

function changeText({ time, event, state }: KeyEvent): string {
  if (state === null)
    return `${timeText(time)}\t${event}${event === 'snapshot' ? '\tmissing' : ''}`;
  const { type, value, expiresAt, isLeased } = state;
  const shown =
    typeof value === 'number'
      ? countText(value, isOneValue(type) || type === 'lost' ? 'byte' : 'element')
      : printable(value.subarray(0, SHOWN_BYTES_MAX)) +
        (value.length > SHOWN_BYTES_MAX ? `… (${value.length} bytes)` : '');
  const expiry = expiresAt === null ? [] : [`expires ${expiryText(expiresAt)}`];
  return [
    timeText(time),
    event,
    typeName(type),
    shown,
    ...expiry,
    ...(isLeased ? ['leased'] : []),
  ].join('\t');
}

function eventJson({ time, event, state, etcdRevision }: KeyEvent): string {
  const ofEtcd = etcdRevision === undefined ? {} : { api: 'etcd', revision: etcdRevision || null };
  if (state === null) return printableJson({ time: timeText(time), event, type: null, ...ofEtcd });
  const { type, revision, value, expiresAt, isLeased: leased } = state;
  const content =
    typeof value === 'number'
      ? { elements: value }
      : isUtf8(value)
        ? { value: `${value}` }
        : { valueBase64: value.toString('base64') };
  const expires = expiresAt === null ? null : expiryText(expiresAt);
  return printableJson({
    time: timeText(time),
    event,
    type,
    revision,
    ...content,
    expires,
    leased,
    ...ofEtcd,
  });
}
