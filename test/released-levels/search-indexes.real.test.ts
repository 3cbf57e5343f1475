/** The search indexes that release 0.7.0 wrote answer as they did there, whatever becomes of them. */
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { expect, test } from 'vitest';
import { BackupFile } from '../../src/backup/file.ts';
import { Folder } from '../../src/backup/places/folder.ts';
import { Replica } from '../../src/backup/replica.ts';
import type { GroupId, LogIndex } from '../../src/base/units.ts';
import { checkWholeStore } from '../../src/core/apply/check.ts';
import { readBatch, rowsOf } from '../../src/core/apply/testing/fixture.ts';
import { readCall } from '../../src/core/apply/testing/fixture-words.ts';
import { SINCE } from '../../src/core/capabilities.ts';
import { RESULT_HEAD_BYTES } from '../../src/core/commands/result-reader.ts';
import { setSettings } from '../../src/core/engine/settings.ts';
import { timesAt } from '../../src/core/engine/state.ts';
import { ENTRY_KIND, encodeEntry } from '../../src/core/entry.ts';
import { FORMAT } from '../../src/core/features/search/definitions/definition.ts';
import { hasSearchWork } from '../../src/core/features/search/index/background.ts';
import { searchOf } from '../../src/core/features/search/index/search-indexes.ts';
import { releasedFile, releaseOf } from '../system/integration/released.ts';
import { QUESTIONS } from './search-answers.ts';

/** The SHA-1 of each reply in RESP3. */
const RECORDED = JSON.parse(
  readFileSync(new URL('testdata/search-answers.json', import.meta.url), 'utf8'),
);

async function loadReleased(): Promise<Replica> {
  const path = releasedFile(releaseOf('ccd55bc7'), 'full.apexkv');
  const file = { name: basename(path), bytes: statSync(path).size };
  const full = await BackupFile.open(new Folder(dirname(path)), file, 'full');
  return await Replica.load(full.read(full.manifest.groups[0]!), 0, path);
}

function answersOf(replica: Replica): string[] {
  return QUESTIONS.map((words) => {
    replica.step({ kind: 'read', batch: readBatch([readCall(words)]), times: timesAt(0) });
    const reply = rowsOf(replica.out.reads)[0]!.value.slice(RESULT_HEAD_BYTES);
    return createHash('sha1').update(reply).digest('hex');
  });
}

function applyEmptyEntry(replica: Replica): void {
  const { appliedIndex, appliedTerm: term, logTime: stamp } = replica.state;
  const place = { group: 0 as GroupId, term, index: (appliedIndex + 1) as LogIndex };
  replica.apply(
    encodeEntry({ ...place, kind: ENTRY_KIND.COMMANDS, stamp, count: 0 }, new Uint8Array(0)),
  );
}

test('they give the recorded answers before the raise, after each step of the rebuild, and at its end', async () => {
  const replica = await loadReleased();
  const { state } = replica;
  const formats = () => searchOf(state).catalog.indexes.map(({ format }) => format);
  expect(answersOf(replica)).toEqual(RECORDED);
  expect([formats(), hasSearchWork(state)]).toEqual([Array(4).fill(FORMAT.PLAIN), false]);
  setSettings(state, { ...state.settings!, featureLevel: SINCE.packedIndexes });
  let steps = 0;
  for (; hasSearchWork(state); steps++) {
    applyEmptyEntry(replica);
    expect(answersOf(replica)).toEqual(RECORDED);
  }
  // Each index needs one entry to take the old one's place, and more than one to be built.
  expect(steps).toBeGreaterThan(2 * 4);
  expect(formats()).toEqual(Array(4).fill(FORMAT.PACKED));
  checkWholeStore(state);
});
