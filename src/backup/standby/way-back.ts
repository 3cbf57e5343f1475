/**
 * Makes a former source the standby of the cluster that has taken over from it (ADR 0076).
 *
 * 1. If the old cluster takes writes, the operator confirms that its clients have moved.
 * 2. The switch-over machine seals the old cluster, has its lost writes saved, and lets it follow.
 * 3. The old cluster is emptied, if the file has its lost keys. No importer takes it until then, so an
 *    interrupted run must be repeated.
 */

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { EXIT } from '../../base/exit.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { EMPTIED, REJOINER } from '../../core/features/follow/public.ts';
import { REVISION_MARGIN, revisionAt } from '../../core/revisions.ts';
import { isRejoining } from '../../core/switch-over/go-back.ts';
import { NO_REVISIONS, sharedRevisions } from '../../core/switch-over/history.ts';
import {
  isFollowing,
  isOfPromotion,
  isOpen,
  marksOf,
  type Statuses,
} from '../../core/switch-over/status.ts';
import { listText } from '../../operator/groups/texts.ts';
import { countText, type Progress, sizeText } from '../../terminal/progress.ts';
import type { Account } from '../../transfer/account.ts';
import type { ClusterConnection } from '../../transfer/connection.ts';
import { TransferFailure, usage } from '../../transfer/failure.ts';
import { type Write, withOutput } from '../../transfer/files/output-file.ts';
import { SAVED_WRITES_MARK } from '../../transfer/files/saved-writes.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import { CommandSink } from '../../transfer/follow/sink.ts';
import { demandKeysInFile } from '../../transfer/safety/read-back.ts';
import { contentOf } from '../full.ts';
import { syncFolder } from '../places/folder.ts';
import { Replica } from '../replica.ts';
import { clearHoldings } from './holdings.ts';
import { type Fork, LEFT_OUT, LostWrites } from './lost-writes.ts';
import type { ClusterOrigin } from './origin.ts';
import { readSavedLines } from './saved-file.ts';
import { goBack } from './switch-over.ts';
import { removeOldUsers } from './users.ts';

const WRITE_CHARACTERS = 1024 * 1024;

export interface Site {
  readonly origin: ClusterOrigin;
  readonly fence: Fence;
}

export interface WayBack {
  readonly active: Site;
  readonly old: Site;
  /** The connection to the old cluster. */
  readonly connection: ClusterConnection;
  readonly path: string;
  /** Whether to go on even if the active cluster has no record of the old one. All keys are then saved. */
  readonly isForced: boolean;
  /** Asks the operator whether the clients have moved (step 1), and throws unless the operator confirms. */
  readonly confirm: () => Promise<void>;
}

const failure = (message: string): TransferFailure => new TransferFailure(EXIT.ERROR, message);

export async function makeStandby(job: WayBack, account: Account): Promise<void> {
  const [active, old] = [job.active.fence, job.old.fence];
  const [ofActive, statuses] = [await statusesOf(job.active), await statusesOf(job.old)];
  if (statuses.every(isFollowing) && !statuses.some(isRejoining)) {
    job.active.origin.demandFollowedBy(old, statuses);
    return account.progress.say(
      `${old.name} is a standby already, so nothing was saved or removed`,
    );
  }
  const isSuccessor = demandSuccessor(job, ofActive, statuses);
  const findFork = () => forkOf(job, isSuccessor ? ofActive : null, account.progress);
  if (job.path === '-' || (!statuses.some(isFollowing) && existsSync(job.path))) {
    throw usage(`--save needs the name of a new file, which ${job.path} is not.`);
  }
  if (statuses.some(isOpen) && ofActive.every(isOpen)) await job.confirm();
  let lost = null as LostWrites | null;
  const saveAll = async (): Promise<void> => {
    lost = await lostAt(job.old, await findFork(), account.progress);
    await save(job, lost, statesOf(job.active, account.progress), account);
  };
  await goBack({ active, old }, saveAll, account.progress);
  await empty(job, lost ?? (await resume(job, await findFork(), account)), account.progress);
  account.progress.say(`${old.name} is empty, and waits to follow ${active.name}`);
}

/** The keys are saved through the HTTP ports, and removed through the client ports. */
async function statusesOf({ origin, fence }: Site): Promise<Statuses> {
  const statuses = await fence.statuses();
  if (['', origin.source.cluster].includes(statuses[0]!.cluster)) return statuses;
  throw usage(
    `the HTTP ports given for ${fence.name} are another cluster's. Correct --http or --to-http.`,
  );
}

const highest = (numbers: readonly number[]): number => numbers.reduce((a, b) => Math.max(a, b), 0);

/** What an opened standby has kept of this source's position. */
const factsOf = (statuses: Statuses, { origin }: Site) =>
  marksOf(statuses.filter(({ phase }) => phase === 'ended')).flatMap(({ history, facts }) =>
    history === origin.source.cluster && facts !== undefined ? facts : [],
  );

/** Returns whether the active cluster has taken over from the old one. Without force it must have. */
function demandSuccessor({ active, old, isForced }: WayBack, ofActive: Statuses, ofOld: Statuses) {
  const facts = factsOf(ofActive, old);
  const revision = highest(facts.map((it) => it.revision));
  // After two promotions each has a record of the other. The later one has the higher revisions.
  const isSuccessor =
    facts.length > 0 && factsOf(ofOld, active).every((it) => it.revision < revision);
  if (!isSuccessor && !isForced) {
    const [name, other] = [active.fence.name, old.fence.name];
    const advice = ofActive.every(isOpen)
      ? `If that is so, add --force, which saves all keys of ${other}`
      : `${name} does not take writes, because it is sealed or follows a source`;
    throw failure(
      `${name} has not taken over from ${other}. The URL names the cluster that the clients use, and --to ` +
        `the one to empty. ${advice}.`,
    );
  }
  return isSuccessor;
}

/**
 * Call it when the old cluster is sealed, and before its snapshots are taken, which compact its log.
 * `ofActive` is null if the active cluster has not taken over from the old one.
 */
async function forkOf(
  { active, old }: WayBack,
  ofActive: Statuses | null,
  progress: Progress,
): Promise<Fork> {
  const { groups, name } = old.fence;
  if (ofActive === null) {
    return { shared: groups.map(() => NO_REVISIONS), unverified: [], opened: NO_REVISIONS };
  }
  const verdicts = await old.origin.verdictsOn(ofActive);
  // A group of which the standby has no copy shares nothing with it, whatever its history.
  const verdictOf = (group: number) => verdicts.get(`${group}`) ?? 'same';
  const unverified = groups.filter((group) => verdictOf(group) !== 'same');
  if (unverified.length > 0) {
    const cause = unverified.some((group) => verdictOf(group) === 'other')
      ? `${name} has gone back to an earlier state since ${active.fence.name} copied it`
      : `${name} cannot show that it still has the history that ${active.fence.name} copied`;
    const which = unverified.length === groups.length ? '' : ` of ${listText('group', unverified)}`;
    progress.say(
      `note: ${cause}. So the file gets all keys${which}, also those that both sites have`,
    );
  }
  const shared = groups.map((group) => sharedRevisions(ofActive, `${group}`, verdictOf(group)));
  const facts = factsOf(ofActive, old);
  const revision = highest(facts.map((it) => it.revision));
  // The importer's own writes have revisions a little above the source's. Only a promotion leaves a gap after them.
  const floor = highest([revision, ...facts.map(({ time }) => revisionAt(time))]) + REVISION_MARGIN;
  const { etcdRevision } = sharedRevisions(ofActive, '0', 'same');
  const opened = { etcdRevision, revision: ofActive.every(isOfPromotion) ? floor : revision };
  return { shared, unverified, opened };
}

async function lostAt(old: Site, fork: Fork, progress: Progress): Promise<LostWrites> {
  return new LostWrites(await Array.fromAsync(statesOf(old, progress)), fork);
}

/** An earlier run has saved, and may have emptied some groups. So a missing key proves no removal now. */
async function resume(job: WayBack, fork: Fork, account: Account): Promise<LostWrites> {
  account.progress.say(
    `an earlier run has saved the writes of ${job.old.fence.name}. Keep its file, because a new one has only what is left`,
  );
  const lost = await lostAt(job.old, fork, account.progress);
  if (!existsSync(job.path)) await save(job, lost, [], account);
  return lost;
}

async function save(
  { active, old, path }: WayBack,
  lost: LostWrites,
  ofActive: AsyncIterable<StoreState> | [],
  account: Account,
): Promise<void> {
  const fill = async (write: Write): Promise<void> => {
    const saving: Write = (text) => {
      account.progress.show(`saving: ${countText(lost.keys, 'key')}`, 0, 0);
      return write(text);
    };
    await writeLines(lost.written(), saving);
    for await (const state of ofActive) await writeLines(lost.against(state), saving);
    if (lost.keys > 0) await write(`${SAVED_WRITES_MARK}\n`);
  };
  await withOutput(path, fill, (file) =>
    demandKeysInFile(file, { format: 'jsonl', keys: lost.keys }, account),
  );
  // The file will be the only copy, so its name must outlast a power loss too.
  await syncFolder(dirname(path));
  const counts = `${countText(lost.keys, 'key')} and ${countText(lost.others, 'other change')}`;
  account.progress.say(
    `saved ${counts} to ${path}: the writes at ${old.fence.name} that ${active.fence.name} never got`,
  );
  account.progress.say(LEFT_OUT);
}

/** Yields the state of each group, with every write that the group has acknowledged by now. */
async function* statesOf({ origin }: Site, progress: Progress): AsyncGenerator<StoreState> {
  for (const [group, { offset: index }] of (await origin.tips()).entries()) {
    const show = (done = 0, total = 0): void =>
      progress.show(`loading group ${group} of ${origin.name}`, done, total, sizeText);
    const { state } = await origin.repeating(async () => {
      const bytes = await origin.source.snapshot({ group, index }, show);
      return await Replica.load(contentOf(bytes, { group, index }, show), group, origin.name);
    });
    yield state;
  }
}

async function writeLines(lines: Iterable<string>, write: Write): Promise<void> {
  let text = '';
  for (const line of lines) {
    text += line;
    if (text.length < WRITE_CHARACTERS) continue;
    await write(text);
    text = '';
  }
  await write(text);
}

async function empty(
  { active, old, connection, path }: WayBack,
  lost: LostWrites,
  progress: Progress,
): Promise<void> {
  const { fence } = old;
  const hasLine = await readSavedLines(path, progress);
  const unsavedKeys = lost.unsavedKeys((line) => {
    progress.show(`comparing ${path} with ${fence.name}`, 0, 0);
    return hasLine(line);
  });
  const statuses = await fence.statuses();
  if (!statuses.some(isRejoining)) throw failure(`another command has taken ${fence.name} over.`);
  const sink = await CommandSink.begin(fence, REJOINER);
  await sink.reset({ kind: 'saved', file: path, unsavedKeys });
  await removeOldUsers(active.fence, sink, progress);
  await clearHoldings(sink, connection);
  if (!(await fence.statuses()).every(({ isEmpty }) => isEmpty)) {
    throw failure(`${fence.name} still has keys. Repeat the command.`);
  }
  await fence.begin(EMPTIED);
}
