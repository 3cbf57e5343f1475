import { expect, test } from 'vitest';
import { storeCommand } from '../../core/apply/table.ts';
import { Arguments, latin1Bytes } from '../../core/commands/arguments.ts';
import { AccessControl, newLogin } from '../../core/protocol/logins.ts';
import { DaemonLog } from '../../runtime/log/log.ts';
import { type Answer, unavailable } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import { BackupNotes } from './backups.ts';

const callerAt = (address: string) => ({ user: { name: 'ann' }, address }) as Caller;

function notesWith(answer: () => Promise<Answer | null>) {
  const clock = { ms: 0, now: () => clock.ms, after: () => () => {} };
  const [log, written] = [DaemonLog.silent(), [] as string[]];
  const note = ({ address }: Caller, _: string, words: readonly unknown[]) => {
    written.push(`${address} ${words.join(' ')}`);
    return answer();
  };
  return { notes: new BackupNotes({ note }, { clock, log }), clock, log, written };
}

test('each backup has one record for all its groups, and a log one an hour', async () => {
  const { notes, clock, written } = notesWith(async () => null);
  for (const group of [0, 1, 2, 0, 1])
    await notes.record(callerAt(`a:${group}`), 'SNAPSHOT', group);
  for (const address of ['a:1', 'a:2', 'b:1']) await notes.record(callerAt(address), 'LOG', 0);
  clock.ms = 3_600_000;
  await notes.record(callerAt('a:3'), 'LOG', 0);
  const logs = ['a:1 READ LOG', 'b:1 READ LOG', 'a:3 READ LOG'];
  expect(written).toEqual(['a:0 READ SNAPSHOT', 'a:0 READ SNAPSHOT', ...logs]);
});

test('a backup goes on if its record fails, and the next read tries again without waiting', async () => {
  const answers = [Promise.resolve(unavailable('no leader')), new Promise<null>(() => {})];
  const { notes, log, written } = notesWith(() => answers.shift()!);
  await notes.record(callerAt('a:1'), 'LOG', 0);
  expect(log.recent.after(0)).toMatchObject([{ event: 'backup.unrecorded' }]);
  await notes.record(callerAt('a:2'), 'LOG', 0);
  expect(written).toHaveLength(2);
});

test("the log names the backup's user, and not the node's own login that sends the note", () => {
  const accessControl = new AccessControl({ level: () => 5, has: () => true });
  const login = { ...newLogin(1), behalf: { address: 'a:1', user: 'ann' } };
  const args = Arguments.of('AUDIT NOTE backup READ LOG'.split(' ').map(latin1Bytes));
  accessControl.prepareChange(login, storeCommand(args)!, args);
  expect(accessControl.events).toMatchObject([{ kind: 'change-requested', user: 'ann' }]);
});
