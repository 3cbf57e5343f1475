import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { NodeState } from '../../node/state.ts';
import { until } from '../testing/cluster.ts';
import { stageOfTest } from '../testing/stage.ts';
import { TestLog } from '../testing/tls.ts';
import { NOTE_FILE } from './entry-note.ts';
import { recoverCommand } from './report.ts';

const stage = stageOfTest();
const BUG = new TypeError('planted');
const SHORT = "redis.call('SET', 'secret', 1) return 1";
const LONG = "for i = 1, 30000 do redis.call('SET', 'secret' .. i, i) end return 1";

const node = (): NodeState => stage.members[0]!.daemon.node.state;
const ended = () => stage.members[0]!.daemon.ended;
const notePath = (): string => join(stage.directory, 'apex-1', NOTE_FILE);
const readNote = (): string => fs.readFileSync(notePath(), 'utf8');

/** Restarts the node, with the note that a kill would have left. Returns its reports of a kill. */
async function start(note: string | null = null): Promise<object[]> {
  await stage.stop();
  if (note !== null) fs.writeFileSync(notePath(), note);
  const { lines, log } = new TestLog();
  await stage.boot(1, { daemon: () => ({ log, journal: null }) });
  return lines.filter(({ event }) => event === 'node.killed-in-entry');
}

/** Returns the index of the script's entry. */
async function run(script: string): Promise<number> {
  await stage.settle();
  const connection = stage.connect();
  await Promise.allSettled([connection.call('EVAL', script, '0')]);
  connection.close();
  return node().groups[0]!.raft.commitIndex;
}

/** Calls `act` inside apply, after each slice of a script. */
function inScript(act: () => void): void {
  node().scriptCosts.ran = () => {
    act();
    return false;
  };
}

function fail(): never {
  throw BUG;
}

describe('an exception', () => {
  test.each([
    ['its first turn', SHORT, () => true],
    ['a later turn', LONG, () => node().pausedJob !== null],
  ])('of an entry in %s names it, also in the replay', async (_, script, isDue) => {
    await start();
    inScript(() => isDue() && fail());
    const index = await run(script);
    const recover = `kv recover ${stage.directory}/apex-1 --skip-entry 0:${index} --to ${stage.directory}/recovered-0-${index}.apexkv`;
    const end = await ended();
    expect(end).toEqual({
      kind: 'failed',
      failure: { code: 'APPLY_FAILED', detail: expect.stringContaining(recover) },
      fields: { group: 0, index, command: 'EVAL', recover, err: BUG },
    });
    expect(JSON.stringify(end)).not.toMatch(/secret|memory|disk/);
    expect(await start()).toEqual([]);
    inScript(() => isDue() && fail());
    expect(await ended()).toEqual(end);
  });

  test('beside a paused entry is not blamed on it', async () => {
    await start();
    const { connections, running } = node();
    const flush = connections.flush.bind(connections);
    connections.flush = (now) => (running.entry === null ? flush(now) : fail());
    await run(LONG);
    expect(await ended()).toEqual({ kind: 'violated', error: BUG });
  });

  test('of a damaged copy of an entry does not advise leaving the entry out', async () => {
    await start();
    await stage.settle();
    const { running } = node();
    running.onBegin = () => running.entry!.fill(0xff, -1);
    await run(SHORT);
    expect(await ended()).toMatchObject({ kind: 'violated' });
  });
});

describe('the start after a kill', () => {
  /** Collects what a kill in a script would leave. */
  function watchNotes(): string[] {
    const notes: string[] = [];
    inScript(() => notes.push(readNote()));
    return notes;
  }

  test('names a long entry, unless it had ended or the machine has restarted', async () => {
    await start();
    const notes = watchNotes();
    const index = await run(LONG);
    expect(await start(readNote())).toEqual([]);
    const msg = expect.stringContaining(`--skip-entry 0:${index} `);
    expect(await start(notes.at(-1))).toMatchObject([{ group: 0, index, command: 'EVAL', msg }]);
    expect(await start(notes.at(-1)!.replace('"boot":"', '"boot":"0'))).toEqual([]);
  });

  test('names a short entry only once it keeps killing the replay', async () => {
    await start();
    let notes = watchNotes();
    const index = await run(SHORT);
    for (let kills = 1; kills <= 2; kills++) {
      expect(await start(notes[0])).toEqual([]);
      notes = watchNotes();
      await until(() => notes.length > 0);
    }
    expect(await start(notes[0])).toMatchObject([{ index, command: 'EVAL' }]);
    await until(() => node().running.onBegin === null);
    expect(await start(readNote())).toEqual([]);
  });

  test('ignores a note that it cannot read', async () => {
    await start();
    for (const note of ['', 'null', '{"boot', '\0\0']) expect(await start(note)).toEqual([]);
  });
});

test('a shell reads the paths of the command line as they are', () => {
  const line = recoverCommand("/it's $a dir/apex-1", { group: 2, index: 7, command: 'PUT' });
  const words = execFileSync('sh', ['-c', `printf '%s|' ${line}`], { encoding: 'utf8' });
  expect(words).toBe(
    "kv|recover|/it's $a dir/apex-1|--skip-entry|2:7|--to|/it's $a dir/recovered-2-7.apexkv|",
  );
});
