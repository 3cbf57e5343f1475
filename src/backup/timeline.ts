/**
 * Which moments an archive can restore, and from which files.
 *
 * A group's log files form *runs* without holes. A run can be restored from its first snapshot on.
 * Log time never goes back, but the clocks may have: then two log times had one time by the clocks.
 */

import { timeText } from '../terminal/time.ts';
import {
  type Archive,
  endOf,
  type Full,
  isCold,
  type LogFile,
  lacksKey,
  type Unreadable,
} from './archive.ts';
import { BackupError } from './failure.ts';
import { DIVERGED_TEXT, type GroupEnd, isOfOtherHistory, laterOf } from './joining.ts';
import {
  clockOf,
  type Gap,
  type HeadManifest,
  headName,
  isBaseName,
  type LogRange,
  timeOfFull,
} from './manifest.ts';

export interface Run {
  readonly group: number;
  /** It has the entries after this index, through `index`. */
  readonly after: number;
  index: number;
  /** The head adds a range without a file: the time since the last entry. */
  readonly ranges: (LogFile | LogRange)[];
  /** The backups that it continues, oldest first. */
  readonly bases: Full[];
}

/** Log times from `from` through `time`. */
export interface Stretch {
  readonly run: Run;
  readonly from: number;
  time: number;
  readonly offset: number;
}

/** Times by the clocks. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

export interface Hole extends Period, Gap {
  readonly group: number;
  /** `follow` has recorded it. Otherwise files are missing. */
  readonly isGap: boolean;
}

export interface GroupPlan {
  readonly group: number;
  /** Any of them will do. The newest is first. */
  readonly bases: readonly Full[];
  readonly logs: readonly LogFile[];
  /** The log time to stop at. */
  readonly time: number;
  /** In its place: the revision to stop before (before.ts). */
  readonly before?: number;
}

export interface Plan {
  readonly archive: Archive;
  readonly groups: readonly GroupPlan[];
  /** By the clocks. */
  readonly time: number;
}

export const stateIn = ({ manifest }: Full, group: number) => manifest.groups[group]!;
export const logsIn = ({ ranges }: Run): LogFile[] => ranges.filter((range) => 'name' in range);

export function groupsOf({ fulls, head, logs }: Archive): number[] {
  const known = head?.groups.length ?? fulls[0]?.manifest.groups.length;
  const length = known ?? logs.reduce((count, { group }) => Math.max(count, group + 1), 0);
  return Array.from({ length }, (_, group) => group);
}

export function runsOf({ logs, head, fulls }: Archive, group: number): Run[] {
  const ranges: Run['ranges'] = logs.filter((log) => log.group === group);
  const mark = head?.groups[group];
  if (mark !== undefined) ranges.push({ ...mark, after: mark.index, from: mark.time });
  ranges.sort((a, b) => a.after - b.after || a.index - b.index || a.time - b.time);
  const runs: Run[] = [];
  for (const range of ranges) {
    const { after, index } = range;
    if (after > (runs.at(-1)?.index ?? -1))
      runs.push({ group, after, index, ranges: [], bases: [] });
    const run = runs.at(-1)!;
    run.ranges.push(range);
    run.index = Math.max(run.index, index);
  }
  for (const full of fulls.filter(({ manifest }) => manifest.origin !== 'recover')) {
    const { index } = stateIn(full, group);
    runs.find((run) => run.after <= index && index <= run.index)?.bases.push(full);
  }
  return runs;
}

/** Like `runsOf`, but it reads the log, and moves the backups of other histories to `strangers`. */
export async function continuedRunsOf(archive: Archive, group: number) {
  const runs: (Run & { readonly strangers: Full[] })[] = [];
  for (const run of runsOf(archive, group)) {
    const [bases, strangers]: [Full[], Full[]] = [[], []];
    for (const full of run.bases) {
      const isOther = await isOfOtherHistory(stateIn(full, group), archive, logsIn(run));
      (isOther ? strangers : bases).push(full);
    }
    runs.push({ ...run, bases, strangers });
  }
  return runs;
}

export function stretchesOf(run: Run): Stretch[] {
  if (run.bases.length === 0) return [];
  const { time: from, offset: first } = stateIn(run.bases[0]!, run.group);
  const stretches: Stretch[] = [{ run, from, time: from, offset: first }];
  for (const { time, offset } of run.ranges) {
    const last = stretches.at(-1)!;
    if (time <= last.time) continue;
    if (offset === last.offset) last.time = time;
    else stretches.push({ run, from: last.time, time, offset });
  }
  return stretches;
}

const periodOf = ({ from, time, offset }: Stretch): Period => ({
  from: from - offset,
  to: time - offset,
});

/** The periods in which all groups can be restored to any moment. */
export function periodsOf(archive: Archive): Period[] {
  const each = groupsOf(archive).map((it) =>
    runsOf(archive, it).flatMap(stretchesOf).map(periodOf),
  );
  const overlap = (left: Period, right: Period): Period[] => {
    const [from, to] = [Math.max(left.from, right.from), Math.min(left.to, right.to)];
    return from <= to ? [{ from, to }] : [];
  };
  return each
    .slice(1)
    .reduce((all, own) => all.flatMap((a) => own.flatMap((b) => overlap(a, b))), each[0] ?? []);
}

export function holesOf(archive: Archive): Hole[] {
  return groupsOf(archive).flatMap((group) => {
    const runs = runsOf(archive, group);
    const head = archive.head?.groups[group];
    return runs.flatMap((run, at): Hole[] => {
      const before = runs[at - 1];
      const after = Math.max(before?.index ?? 0, head?.first ?? (before ? 0 : run.after));
      if (after >= run.after) return [];
      const isGap = head?.gaps.some((gap) => gap.after <= after && gap.until >= run.after) ?? false;
      const start = run.ranges[0]!;
      const from = before === undefined ? 0 : clockOf(before.ranges.at(-1)!);
      return [{ group, after, until: run.after, isGap, from, to: start.from - start.offset }];
    });
  });
}

export function holeText({ group, after, until, from, to }: Hole): string {
  const times = from === 0 ? `before ${timeText(to)}` : `${timeText(from)} to ${timeText(to)}`;
  return `entries ${after + 1} to ${until} of group ${group} (${times})`;
}

/** Whether a later snapshot is at or before the start of the log that `head` promises. */
export const isSuperseded = ({ fulls }: Archive, head: HeadManifest, name: string): boolean =>
  fulls.some(
    (full) =>
      isBaseName(full.name) &&
      full.name > name &&
      head.groups.every(({ group, first }) => stateIn(full, group).index <= first),
  );

/** What is wrong without reading any data. */
export function faultsOf(archive: Archive): string[] {
  const { place, id, head, logs, fulls, unreadable } = archive;
  const present = new Set([...fulls, ...unreadable].map(({ name }) => name));
  // A slow second archiver may list a snapshot that the first has pruned already.
  const bases = head?.bases.filter((name) => !isSuperseded(archive, head, name));
  const expected = bases ?? (logs.length > 0 ? [headName(id)] : []);
  // Only the head tells gaps from missing files.
  const isHeadCold = unreadable.some((it) => isCold(it) && it.name === headName(id));
  const missingLogs = holesOf(archive).filter(({ isGap }) => !isGap && !isHeadCold);
  return [
    ...unreadable.filter((it) => !isCold(it)).map(({ error }) => error.detail),
    ...expected.filter((it) => !present.has(it)).map((it) => `${place.pathOf(it)} is missing`),
    ...missingLogs.map((hole) => {
      const name = `${id}-log-${hole.group}-${`${hole.after}`.padStart(12, '0')}-*`;
      return `${place.pathOf(name)} is missing: ${holeText(hole)}`;
    }),
  ];
}

function planIn(run: Run, time: number): GroupPlan {
  const { group } = run;
  const bases = run.bases.filter((base) => stateIn(base, group).time <= time).reverse();
  return { group, bases, logs: logsIn(run).filter(({ from }) => from <= time), time };
}

function planOfFull(archive: Archive, full: Full): Plan {
  const groups = full.manifest.groups.map(({ group, time }) => ({
    group,
    bases: [full],
    logs: [],
    time,
  }));
  return { archive, groups, time: timeOfFull(full.manifest) };
}

const isRecovered = ({ manifest }: Full): boolean => manifest.origin === 'recover';

/** One group's part of a plan for the latest state, and the end of its log. */
interface Latest {
  readonly plan: GroupPlan | null;
  readonly end: GroupEnd | null;
  readonly isOfLog: boolean;
}

/** By group: the latest state without the backups from `recover`. It has no plan if it lacks a snapshot. */
function latestArchived(archive: Archive): Latest[] {
  const groups = groupsOf(archive);
  const runs = groups.map((group) => runsOf(archive, group).at(-1));
  const full = archive.fulls.findLast((it) => !isRecovered(it));
  const isAhead = (run: Run | undefined, group: number): boolean =>
    run !== undefined && run.ranges.at(-1)!.time > (full ? stateIn(full, group).time : 0);
  if (full !== undefined && !runs.some(isAhead)) return latestIn(archive, full);
  return runs.map((run, group) => {
    if (run === undefined) return { plan: null, end: null, isOfLog: true };
    const stretch = stretchesOf(run).at(-1);
    const { time, offset } = stretch ?? run.ranges.at(-1)!;
    const head = archive.head?.groups[group];
    const entry = head?.index === run.index ? head : { group, index: run.index };
    return {
      plan: stretch ? planIn(run, time) : null,
      end: { ...entry, time, offset },
      isOfLog: true,
    };
  });
}

const latestIn = (archive: Archive, full: Full): Latest[] =>
  planOfFull(archive, full).groups.map((plan) => ({
    plan,
    end: stateIn(full, plan.group),
    isOfLog: false,
  }));

/** Each group comes from where it is most recent, so the result has all writes of both. */
function withRecovered(archive: Archive, latest: readonly Latest[], full: Full): Latest[] {
  return latestIn(archive, full).map((own, group) => {
    const other = latest[group];
    if (other === undefined || other.end === null) return own;
    const later = laterOf(stateIn(full, group), other.end);
    if (later === null) {
      const cause = `${full.path} and the other files there are of different histories, and each has writes that the other lacks`;
      const choices =
        'To restore that file, name it instead of the place. To restore the others, move it away';
      throw new BackupError('BACKUP_AMBIGUOUS', `${cause}. ${choices}`);
    }
    const isEnough = other.plan === null && own.end!.index >= other.end.index;
    return later === 'recovered' || isEnough ? own : other;
  });
}

/** Never an older state than the archive should have: that needs `--at`. */
export function planLatest(archive: Archive): Plan {
  const latest = archive.fulls
    .filter(isRecovered)
    .reduce((before, full) => withRecovered(archive, before, full), latestArchived(archive));
  const groups = latest.flatMap(({ plan }) => plan ?? []);
  const times = latest.flatMap(({ end }) => (end === null ? [] : clockOf(end)));
  // Logs are whole only up to the earliest of their ends. A backup has the time of its latest group.
  const time = latest.every(({ isOfLog }) => isOfLog) ? Math.min(...times) : Math.max(...times);
  const plan =
    groups.length > 0 && groups.length === latest.length ? { archive, groups, time } : null;
  const lacksHead = archive.head === null && archive.logs.length > 0;
  const mayBeNewer = ({ time }: Unreadable): boolean =>
    (time ?? Number.POSITIVE_INFINITY) > plan!.time;
  if (plan !== null && !lacksHead && !archive.unreadable.some(mayBeNewer)) return plan;
  throw notCovered(archive, 'the latest state', faultsOf(archive), coldBefore(archive, Infinity));
}

export function covers(archive: Archive, ms: number): boolean {
  const isFull = archive.fulls.some(({ manifest }) => timeOfFull(manifest) === ms);
  return isFull || periodsOf(archive).some(({ from, to }) => from <= ms && ms <= to);
}

/** `occurrence` counts from 1 among the times that the clocks showed `ms`. */
export function planAt(archive: Archive, ms: number, occurrence: number | null): Plan {
  const choices = groupsOf(archive).map((group) =>
    runsOf(archive, group)
      .flatMap(stretchesOf)
      .filter(({ from, time, offset }) => from <= ms + offset && ms + offset <= time),
  );
  if (choices.length === 0 || choices.some(({ length }) => length === 0)) {
    const full = archive.fulls.findLast(({ manifest }) => timeOfFull(manifest) === ms);
    if (full !== undefined) return planOfFull(archive, full);
    const isLate = ms > endOf(archive);
    throw notCovered(
      archive,
      timeText(ms),
      isLate ? [] : faultsOf(archive),
      coldBefore(archive, ms),
    );
  }
  const most = choices.reduce((all, own) => (own.length > all.length ? own : all));
  if (occurrence === null ? most.length > 1 : occurrence > most.length) throw ambiguity(ms, most);
  const groups = choices.map((own) => {
    const { run, offset } = own[Math.min(occurrence ?? 1, own.length) - 1]!;
    return planIn(run, ms + offset);
  });
  return { archive, groups, time: ms };
}

function ambiguity(ms: number, stretches: readonly Stretch[]): BackupError {
  const choices = stretches.map((stretch, at) => {
    const { from, to } = periodOf(stretch);
    return `--occurrence ${at + 1}, while they ran from ${timeText(from)} to ${timeText(to)}`;
  });
  const cause = stretches.length > 1 ? 'the clocks were set back, and showed' : 'the clocks showed';
  const times = stretches.length > 1 ? `${stretches.length} times` : 'once';
  return new BackupError(
    'BACKUP_AMBIGUOUS',
    `${cause} ${timeText(ms)} ${times}: ${choices.join('; ')}`,
  );
}

/** The last files in cold storage that may have a state from before `ms`. */
function coldBefore({ unreadable }: Archive, ms: number): string[] {
  const cold = unreadable.filter((it) => isCold(it) && (it.time ?? 0) <= ms);
  cold.sort((left, right) => (left.time ?? ms) - (right.time ?? ms));
  return cold.slice(-2).map(({ error }) => error.detail);
}

function notCovered(archive: Archive, what: string, faults: string[], cold: string[]): BackupError {
  const periods = periodsOf(archive);
  const points = archive.fulls
    .map(({ manifest }) => timeOfFull(manifest))
    .filter((ms) => !periods.some(({ from, to }) => from <= ms && ms <= to));
  const choices = [...points.map((ms) => ({ from: ms, to: ms })), ...periods]
    .sort((left, right) => left.from - right.from)
    .map(({ from, to }) => (from === to ? timeText(to) : `${timeText(from)} to ${timeText(to)}`));
  const gaps = holesOf(archive).filter(({ isGap }) => isGap);
  const causes = [...faults.slice(0, 3), ...gaps.slice(-3).map((it) => `gap: ${holeText(it)}`)];
  const parts = [
    `${what} cannot be restored`,
    ...causes,
    ...cold,
    ...(archive.head?.hasDiverged ? [DIVERGED_TEXT] : []),
    ...(choices.length > 0 ? [`--at takes ${choices.slice(-5).join(', ')}`] : []),
  ];
  const code = cold.length > 0 ? 'BACKUP_COLD' : 'BACKUP_NOT_FOUND';
  const faultCode = archive.unreadable.some(lacksKey) ? 'BACKUP_ENCRYPTED' : 'BACKUP_DAMAGED';
  return new BackupError(faults.length > 0 ? faultCode : code, parts.join('; '));
}
