/** `kv recover`: makes a backup from the most recent log of each group in some data directories. */

import { requestsOf } from '../core/apply/entry-summary.ts';
import { entryIndex } from '../core/entry.ts';
import { type Incompleteness, incompletenessOf } from '../core/features/follow/public.ts';
import { listText } from '../operator/groups/texts.ts';
import { useOf } from '../runtime/disk/data-directory.ts';
import { countText, Progress } from '../terminal/progress.ts';
import { escapeControls } from '../terminal/quoting.ts';
import { timeText } from '../terminal/time.ts';
import type { Account } from '../transfer/account.ts';
import { ALLOW_FLAG } from '../transfer/safety/complete-source.ts';
import {
  type Directory,
  directoriesIn,
  readDirectory,
  replicaOf,
  type Selection,
  type Survivor,
} from './directory.ts';
import { AFTER_STOP, changesAccess, refusal } from './entries/omissions.ts';
import { BackupError, expecting } from './failure.ts';
import { type FullJob, type Written, writeFull } from './full.ts';
import { causeText, demandComplete } from './incomplete.ts';
import { leaveOutLost, nameLost } from './lost-values.ts';
import type { Replica } from './replica.ts';

const WHILE_RUNNING =
  'A running node may take writes that this backup lacks. Stop it and run this again, ' +
  'or use `kv backup create` if the cluster has a quorum';
const OLD_USERS =
  'note: changes of users or revocations are left out, so a restore of this backup needs --keep-users or --old-users';
const OLDER = 'name only directories with an older snapshot';

export interface Recovery {
  readonly paths: readonly string[];
  readonly account: Account;
  readonly allowsIncomplete?: boolean;
  /**
   * Where the backup of this cluster and time goes. Null: it only reports. It is also called before
   * the replay, with the time 0, so that an unusable place fails before the operator has waited.
   */
  readonly destination: (cluster: string, time: number) => Promise<Destination | null>;
}

export type Destination = Pick<FullJob, 'place' | 'name' | 'check'>;

interface Sources {
  readonly directories: readonly Directory[];
  readonly selection: Selection;
  /** The logs that could not be used, because their snapshots are damaged. */
  readonly passedOver: Set<Survivor>;
}

export async function recover(
  { paths, account, destination, allowsIncomplete = false }: Recovery,
  selection: Selection = { omissions: null, time: null },
) {
  const directories = usableIn(paths.flatMap(directoriesIn), account.progress);
  const sources: Sources = { directories, selection, passedOver: new Set() };
  if (directories.length > 0) await destination(directories[0]!.cluster!, 0);
  const times: number[] = [];
  const unsureGroups: number[] = [];
  const states: (Incompleteness | null)[] = [];
  let incomplete: string | undefined;
  const survey = async (group: number): Promise<Replica> => {
    const own = await bestOf(sources, group, account.progress);
    times.push(clockOf(own));
    nameLost(own.state, account);
    states.push(incompletenessOf(own.state));
    if (!mayLackWrites(sources, own)) return own;
    unsureGroups.push(group);
    incomplete ??= lossIn(sources, own);
    return own;
  };
  let replica: Replica | null = await survey(0);
  const { clusterId: cluster, groupCount: groups } = replica.state.settings!;
  const hasOldUsers = losesAccess(sources, replica) || undefined;
  demandAll(directories, groups);
  selection.omissions?.demandWithin(
    Array.from({ length: groups }, (_, group) => survivorsOf(sources, group)[0]!.lastIndex),
  );
  // With several groups each is replayed twice, so that only one is in memory.
  if (groups > 1) replica = null;
  while (times.length < groups) await survey(times.length);
  // Log time is 0 until a group's first write.
  if (selection.time !== null && Math.max(...times) === 0) {
    throw new BackupError('BAD_FLAG', '--at is too early: the cluster had taken no write by then');
  }
  if (selection.time !== null) account.progress.say(AFTER_STOP);
  if (hasOldUsers) account.progress.say(OLD_USERS);
  if (unsureGroups.length > 0) {
    const cause = `most voters of ${listText('group', unsureGroups)} have no intact log here`;
    account.miss({
      part: 'latest writes',
      text: `${cause}. If their directories exist, name them too: they may have later writes`,
      count: null,
      isAccepted: allowsIncomplete,
    });
  }
  account.progress.print(`writes after ${timeText(Math.min(...times))} may be missing`);
  if (Math.min(...times) < Math.max(...times)) account.progress.say(idleGroupNote(times));
  account.progress.say('the last writes before then may never have been acknowledged');
  const state = states.find((it) => it !== null) ?? null;
  const lack = incomplete ?? (state === null ? null : causeText(state));
  if (lack !== null)
    account.progress.print(escapeControls(`the result is incomplete, because ${lack}`));
  const to = await destination(cluster, Math.max(...times));
  if (to === null) return null;
  demandComplete(state, allowsIncomplete);
  if (incomplete !== undefined && !allowsIncomplete) {
    const advice = `Name the directories of further nodes, or add ${ALLOW_FLAG}`;
    throw new BackupError('SOURCE_INCOMPLETE', `${incomplete}. ${advice}`);
  }
  const written: Written = await writeFull(
    { ...to, cluster, groups, origin: 'recover', incomplete, allowsIncomplete, hasOldUsers },
    async (group) => {
      const own = replica ?? (await bestOf(sources, group, QUIET));
      return { pieces: leaveOutLost(own).snapshot(), time: own.state.logTime };
    },
  );
  return { ...to, ...written };
}

/** Whether the selection has left out a change of users or revocations. `state` is that of group 0. */
function losesAccess(sources: Sources, { state }: Replica): boolean {
  const { entries } = survivorsOf(sources, 0).find((it) => !sources.passedOver.has(it))!;
  const isLost = (entry: Uint8Array): boolean =>
    entryIndex(entry) > state.appliedIndex &&
    [...requestsOf(entry)].some((it) => changesAccess(entry, it));
  return sources.selection.omissions?.hasSkippedAccess === true || entries.some(isLost);
}

const clockOf = ({ state }: Replica): number => state.logTime - state.clockOffset;

/** The reported time must hold for every group, so an idle one makes it look alarmingly old. */
function idleGroupNote(times: readonly number[]): string {
  const earliest = Math.min(...times);
  const group = `group ${times.indexOf(earliest)}`;
  const cause =
    earliest === 0
      ? `that time is 1970 because the log of ${group} has no write`
      : `that time is of the last entry in ${group}, which may have been idle since`;
  return `note: ${cause}. The latest entry of any group is from ${timeText(Math.max(...times))}`;
}

/** A node holds only some of several groups. */
function demandAll(directories: readonly Directory[], count: number): void {
  const found = directories.flatMap(({ groups }) => groups.filter((it) => it.lastIndex > 0));
  const ids = Array.from({ length: count }, (_, id) => id);
  const missing = ids.filter((id) => !found.some(({ group }) => group === id));
  if (missing.length === 0) return;
  const advice = 'name the directories of further nodes';
  const detail = `no directory has a log of ${listText('group', missing)}; ${advice}`;
  throw new BackupError('BACKUP_NOT_FOUND', detail);
}

function usableIn(paths: readonly string[], progress: Progress): Directory[] {
  const directories: Directory[] = [];
  for (const path of paths) {
    const use = useOf(path);
    if (use !== null) progress.say(`warning: ${use}. ${WHILE_RUNNING}`);
    try {
      directories.push(readDirectory(path));
    } catch (error) {
      if (paths.length === 1) throw error;
      progress.say(`note: ${expecting('BACKUP_DAMAGED')(error).detail}; leaving it out`);
    }
  }
  const known = directories.filter(({ cluster }) => cluster !== null);
  const other = known.find(({ cluster }) => cluster !== known[0]!.cluster);
  if (other !== undefined) {
    throw new BackupError(
      'BAD_PLACE',
      `${known[0]!.path} and ${other.path} are of different clusters`,
    );
  }
  for (const { path } of known.filter(({ isDamaged }) => isDamaged)) {
    progress.say(`note: the log in ${path} is damaged; using it up to the damage`);
  }
  for (const { path } of known.filter(({ isSetBack }) => isSetBack)) {
    progress.say(`note: ${olderCopyText(path)}`);
  }
  return known;
}

const olderCopyText = (path: string): string =>
  `${path} was put back to an older copy, and lacks what its node had synced since`;

/** The logs of a group, the most recent first by Raft's rule: the last term, then the length. */
function survivorsOf({ directories, selection }: Sources, group: number): Survivor[] {
  // Among equal logs, a newer snapshot may be past an entry that fails. A selection needs an older one.
  const isSelected = selection.time !== null || firstNamed(selection, group) < Infinity;
  return directories
    .flatMap(({ groups }) => groups.filter((it) => it.group === group && it.lastIndex > 0))
    .sort(
      (left, right) =>
        right.lastTerm - left.lastTerm ||
        right.lastIndex - left.lastIndex ||
        (isSelected ? 1 : -1) * (left.snapshotIndex - right.snapshotIndex),
    );
}

const firstNamed = ({ omissions }: Selection, group: number): number =>
  omissions?.firstIn(group) ?? Infinity;

async function bestOf(sources: Sources, group: number, progress: Progress): Promise<Replica> {
  const survivors = survivorsOf(sources, group);
  for (const survivor of survivors) {
    const replica = await selectedOf(survivor, sources, progress).catch(
      expecting('BACKUP_DAMAGED'),
    );
    if (!(replica instanceof BackupError)) {
      const { path, lastIndex } = survivor;
      const unused = lastIndex - replica.state.appliedIndex;
      const rest =
        unused > 0 ? `; leaving out the last ${countText(unused, 'entry', 'entries')}` : '';
      progress.say(`group ${group}: ${path} has the log through entry ${lastIndex}${rest}`);
      noteLongerLog(sources, survivor, progress);
      return replica;
    }
    if (survivor === survivors.at(-1)) throw replica;
    sources.passedOver.add(survivor);
    progress.say(`note: ${replica.detail}; trying the next directory`);
  }
  throw new BackupError('BACKUP_NOT_FOUND', `no directory has a log of group ${group}`);
}

/** Nothing can be taken out of a snapshot. Only the operator may choose a less recent log instead. */
async function selectedOf(survivor: Survivor, sources: Sources, progress: Progress) {
  const { selection } = sources;
  const { path, group, snapshotIndex } = survivor;
  const index = firstNamed(selection, group);
  if (index <= snapshotIndex) {
    const cause = `the snapshot in ${path} already has its effects`;
    const advice = `Remove the flag to keep them, or ${OLDER}`;
    throw refusal({ group, index, request: null }, `${cause}. ${advice}`);
  }
  const others = survivorsOf(sources, group).filter((it) => it !== survivor);
  const replica = await replicaOf(survivor, selection, progress, others);
  if (selection.time === null || clockOf(replica) <= selection.time) return replica;
  const cause = `${path} has group ${group} only from ${timeText(clockOf(replica))} on`;
  throw new BackupError('BAD_FLAG', `--at is too early: ${cause}. Name a later time, or ${OLDER}`);
}

/** Whether some majority of the voters could have committed a write that no intact log here has. */
function mayLackWrites({ directories, passedOver }: Sources, { state }: Replica): boolean {
  const { voters } = state.configuration!;
  const holders = directories.filter(
    ({ isDamaged, isSetBack, groups }) =>
      !isDamaged &&
      !isSetBack &&
      groups.some((it) => it.group === state.config.group && !passedOver.has(it)),
  );
  const absent = voters.filter((voter) => !holders.some(({ store }) => store === voter.store));
  return 2 * absent.length > voters.length;
}

/** Names entries that a node had synced, and that the replica lacks. They may have been acknowledged. */
function lossIn(sources: Sources, { state }: Replica): string | undefined {
  const { group } = state.config;
  const survivors = survivorsOf(sources, group);
  const [best, used] = [survivors[0]!, survivors.find((it) => !sources.passedOver.has(it))!];
  if (best.lastTerm !== used.lastTerm || best.lastIndex !== used.lastIndex) {
    return `the most recent log of group ${group}, in ${best.path}, has a damaged snapshot or value`;
  }
  const path = sources.directories.find(({ isDamaged }) => isDamaged)?.path;
  if (path !== undefined) {
    return `the log in ${path} is damaged, and the writes after the damage are missing`;
  }
  const copy = sources.directories.find(({ isSetBack }) => isSetBack);
  return copy && olderCopyText(copy.path);
}

/** Older copies may have elected a leader before they were told. Its term then hides a longer log. */
function noteLongerLog(sources: Sources, used: Survivor, progress: Progress): void {
  const isCopy = ({ path }: Survivor): boolean =>
    sources.directories.some((it) => it.path === path && it.isSetBack);
  const longer = survivorsOf(sources, used.group).find(
    (it) => it.lastIndex > used.lastIndex && !isCopy(it) && !sources.passedOver.has(it),
  );
  if (longer === undefined || !isCopy(used)) return;
  const cause = `that older copy has a later term, but ${longer.path} has the log through entry ${longer.lastIndex}`;
  progress.say(`warning: ${cause}. To recover that log instead, leave out the older copies`);
}

const QUIET = new Progress({ write() {} });
