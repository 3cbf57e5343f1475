import { expect, test } from 'vitest';
import { encodeCommands, RespReader } from '../core/protocol/resp/client.ts';
import { KeyChanged, Pages } from './pages.ts';

const MIB = 1024 * 1024;

/** Reads a list of ten elements, which `change` edits after the first page. */
async function read(elementBytes: number, change: (list: string[]) => unknown): Promise<string> {
  const list = [...'0123456789'];
  let pages = 0;
  const send = async ([words]: readonly (readonly unknown[])[]) => {
    const page = list.slice(Number(words![2]), Number(words![3]) + 1);
    if (pages++ === 0) change(list);
    return new RespReader().receive(encodeCommands([page]));
  };
  const server = { send, refusalOf: () => new Error('refused') };
  const parts = await Array.fromAsync(new Pages(server, Buffer.from('k'), elementBytes).of('list'));
  return Buffer.concat(parts.flatMap((it) => ('elements' in it ? it.elements : []))).toString();
}

test.each<[string, (list: string[]) => unknown]>([
  ['a pop and a push', (list) => list.push(list.shift()!)],
  ['a push at the head', (list) => list.unshift('x')],
  ['a removal and a push', (list) => list.push(...list.splice(2, 1))],
])('%s cannot tear a list', async (_, change) => {
  expect(await read(100, change)).toBe('0123456789');
  await expect(read(2 * MIB, change)).rejects.toThrow(KeyChanged);
});

test('a comparison reads a list once, and in pages that do not stall the server', async () => {
  const asked: unknown[] = [];
  const send = async ([words]: readonly (readonly unknown[])[]) => {
    asked.push(words!.slice(2));
    return new RespReader().receive(
      encodeCommands([Array(asked.length === 1 ? 1000 : 1).fill('x')]),
    );
  };
  const server = { send, refusalOf: () => new Error('refused') };
  await Array.fromAsync(new Pages(server, Buffer.from('k'), 10).of('list', true));
  expect(asked.join(' ')).toBe('0,999 1000,1999');
});

test('a list of several pages that stays as it is, is read whole', async () => {
  expect(await read(2 * MIB, () => {})).toBe('0123456789');
});
