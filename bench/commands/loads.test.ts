import { expect, test } from 'vitest';
import { Replica } from '../../src/core/apply/testing/fixture.ts';
import { reply } from '../../src/core/apply/testing/fixture-words.ts';
import { COMMAND } from '../../src/core/commands/row.ts';
import { COMMANDS } from '../../src/core/protocol/resp/table.ts';
import { ReplyCounter } from './client.ts';
import { DATA, LARGE, type Size, SMALL } from './data.ts';
import { LOADS, SPECIAL_NAMES } from './loads.ts';
import { cycleOf, requestOf } from './requests.ts';

function count(replies: number, ...chunks: string[]): ReplyCounter {
  const counter = new ReplyCounter();
  counter.left = replies;
  for (const chunk of chunks) counter.take(Buffer.from(chunk, 'latin1'));
  return counter;
}

test('replies are counted wherever their bytes are cut', () => {
  const text = '*3\r\n$4\r\n-a\r\n\r\n*0\r\n*2\r\n$-1\r\n:-5\r\n+OK\r\n$12\r\nhello\r\nworld\r\n';
  for (let cut = 1; cut < text.length; cut++) {
    expect(count(3, text.slice(0, cut)).isDone).toBe(false);
    expect(count(3, text.slice(0, cut), text.slice(cut))).toMatchObject({
      isDone: true,
      fault: null,
    });
  }
});

test('an error, also inside a reply, and a null reply are faults', () => {
  expect(count(1, '*1\r\n-ERR no\r\n').fault).toBe('ERR no');
  expect(count(1, '$-1\r\n').fault).toBe('the reply is null');
});

test('each special load belongs to one command that has a load', () => {
  const names = new Set(LOADS.map(({ name }) => name));
  expect(SPECIAL_NAMES.filter((name) => !names.delete(name))).toEqual([]);
});

test('every placeholder has a word', () => {
  for (const load of LOADS) for (const size of [SMALL, LARGE]) requestOf(load, size, 0, '');
});

/** These need a node or the reply to their data's commands. The check `bench-commands` runs them. */
const NEEDS_NODE = ['dump', 'bloom head', 'lease', 'index', 'search', 'scripting'];
const TINY: Size = { ...SMALL, keys: 4 };

test('the load of each command on keys gets neither an error nor a null from a store', () => {
  const local = COMMANDS.filter(({ flags }) => (flags & (COMMAND.LOCAL | COMMAND.CATALOG)) !== 0);
  const loads = LOADS.filter(
    ({ name, data }) => !NEEDS_NODE.includes(data) && !local.some((row) => row.name === name),
  );
  const replica = Replica.formed();
  const faults = loads.flatMap((load) => {
    reply(
      replica,
      'FLUSHALL',
      ...DATA[load.data](TINY).filter(([name]) => name !== 'MULTI' && name !== 'EXEC'),
    );
    for (let request = 0; request < cycleOf(load, TINY); request++) {
      const { fault } = count(1, reply(replica, ...requestOf(load, TINY, request, '')));
      if (fault !== null) return `${load.template}: ${fault}`;
    }
    return [];
  });
  expect(faults).toEqual([]);
  expect(loads.length).toBeGreaterThan(200);
});
