/** A backup of the node, loaded into stores of this process. They can then follow the node's log. */

import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { chunksOf } from '../../../src/backup/archiving/archiver.ts';
import { BackupError, expecting } from '../../../src/backup/failure.ts';
import { findArchives } from '../../../src/backup/finding.ts';
import { takeFull } from '../../../src/backup/full.ts';
import { Folder } from '../../../src/backup/places/folder.ts';
import {
  entriesIn,
  hashText,
  plain,
  type Replica,
  replicaAt,
} from '../../../src/backup/replica.ts';
import type { Source } from '../../../src/backup/source.ts';
import { type Plan, planLatest } from '../../../src/backup/timeline.ts';
import { Progress } from '../../../src/terminal/progress.ts';
import { Account } from '../../../src/transfer/account.ts';
import { demand } from '../harness/verdict.ts';
import { PATIENCE_MS, type Subject } from './subject.ts';

const NOWHERE = { write() {} };
export const SILENT = new Progress(NOWHERE, NOWHERE);

export interface Copy {
  readonly plan: Plan;
  readonly replicas: readonly Replica[];
}

export async function takeCopy(subject: Subject, directory: string): Promise<Copy> {
  const place = new Folder(await mkdtemp(join(directory, 'backup-')));
  const taking = {
    source: await subject.source(),
    account: new Account(SILENT),
    patienceMs: PATIENCE_MS,
  };
  await takeFull({ place, name: 'full.apexkv', origin: 'create' }, taking);
  return loadCopy(planLatest((await findArchives({ place, file: null }))[0]!));
}

export async function loadCopy(plan: Plan): Promise<Copy> {
  const replicas: Replica[] = [];
  for (const group of plan.groups) replicas.push(await replicaAt(plan.archive, group, SILENT));
  return { plan, replicas };
}

/**
 * Applies the entries that the copy lacks, and demands the node's state hash. It returns false if
 * the node does not serve those entries, as after a snapshot of its own.
 */
export async function catchUp({ replicas }: Copy, subject: Subject): Promise<boolean> {
  const { states } = await subject.order({ kind: 'settle' });
  for (const [group, { index, hash }] of states.entries()) {
    const replica = replicas[group]!;
    while (replica.state.appliedIndex < index) {
      const failure = await subject
        .source()
        .then((source) => replay(replica, source, index))
        .catch(expecting('BACKUP_GAP', 'UNAVAILABLE'));
      if (failure instanceof BackupError) return false;
    }
    const own = hashText(replica.state);
    demand(
      own === hash,
      `at entry ${index} of group ${group}, the node has the state hash ${hash}, and a store that loaded its snapshot has ${own}`,
    );
  }
  return true;
}

async function replay(replica: Replica, source: Source, end: number): Promise<void> {
  const { config, appliedIndex: index, appliedTerm: term } = replica.state;
  const log = await source.log(
    { group: config.group, index, term },
    AbortSignal.timeout(PATIENCE_MS),
  );
  for await (const chunk of chunksOf(log)) {
    for (const entry of entriesIn(plain(chunk))) {
      replica.apply(entry!);
      if (replica.state.appliedIndex === end) return;
    }
  }
}
