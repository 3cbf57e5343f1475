/** Entries that hold the requests of several clients, on the real store. */
import { expect, test } from 'vitest';
import {
  type Command,
  commandsEntry,
  formationEntry,
  put,
  SETTINGS,
} from '../../core/apply/testing/fixture.ts';
import { REVISION_MAX } from '../../core/engine/table/record.ts';
import { OPERATION } from '../../core/types.ts';
import { itemsOf } from '../contents.ts';
import { Replica } from '../replica.ts';
import { Transcript } from '../testing/backup-stage.ts';
import { replayEntry } from './guard.ts';
import { parseEntryName } from './names.ts';
import { Omissions } from './omissions.ts';

const OPEN = { operation: OPERATION.OPEN_SESSION, value: Uint8Array.of(7, 0, 0, 0, 0, 0, 0, 0) };
const inSession = (key: string, sequence: number): Command =>
  put(key, '1', { session: 7, sequence });

function replaying(...names: string[]) {
  const replica = new Replica(0);
  const { state } = replica;
  replica.apply(formationEntry({ ...SETTINGS, featureLevel: 5 }, 0));
  const skips = names.map((name) => parseEntryName(name)!);
  const omissions = new Omissions({ skips, stops: [] }, new Transcript());
  const apply = (...commands: Command[]): boolean =>
    replayEntry(
      state,
      commandsEntry(state.appliedIndex + 1, 1, commands, 0),
      omissions,
      (entry) => {
        replica.apply(entry);
        return true;
      },
    );
  const keys = () =>
    Array.from(
      itemsOf(state, 1, () => true),
      ({ key }) => `${Buffer.from(key)}`,
    ).sort();
  return { state, apply, keys };
}

test.each([
  ['0:2', ['d']],
  ['0:2:3', ['a', 'c', 'd']],
])('skipping %s keeps the session and the revisions, and drops a retry', (name, expected) => {
  const [skipping, complete] = [replaying(name), replaying()];
  for (const { apply } of [skipping, complete]) {
    apply(OPEN, put('a', '1'), inSession('b', 1), put('c', '1'));
    apply(inSession('b', 1), inSession('d', 2));
  }
  expect(skipping.keys()).toEqual(expected);
  expect(skipping.state.revision).toBe(complete.state.revision);
});

test('a failure names the request that was running', () => {
  const { state, apply } = replaying();
  state.revision = REVISION_MAX - 1;
  expect(() => apply(put('a', '1'), put('b', '1'), put('c', '1'))).toThrow(
    /entry 2 of group 0 .*request 2 of 3: PUT.*out of revisions.*--skip-entry 0:2:2,/,
  );
});

test('it does not advise to skip what is skipped already', () => {
  const { state, apply } = replaying('0:2');
  state.revision = REVISION_MAX;
  expect(() => apply(put('a', '1'))).toThrow(/is the cause, so stop there with --before-entry 0:2/);
});
