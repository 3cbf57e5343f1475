/** A store with a small index, and searches whose replies are values. */

import { SINCE } from '../../capabilities.ts';
import { latin1 } from '../../commands/arguments.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { OPERATION } from '../../types.ts';
import type { StoreConfig } from '../init.ts';
import { Replica } from './fixture.ts';

/** An error is its text with the `-`. */
export type Value = string | number | null | Value[];
type Words = string | readonly string[];

function valuesOf(text: string): Value[] {
  let at = 0;
  const next = (): Value => {
    const line = text.slice(at, text.indexOf('\r\n', at));
    const number = Number(line.slice(1));
    at += line.length + 2;
    if (line[0] === ':') return number;
    if (line[0] === '*') return Array.from({ length: number }, next);
    if (line[0] !== '$') return line;
    if (number < 0) return null;
    at += number + 2;
    return text.slice(at - number - 2, at - 2);
  };
  const values: Value[] = [];
  while (at < text.length) values.push(next());
  return values;
}

export const floats = (...numbers: number[]): string =>
  latin1(new Uint8Array(new Float32Array(numbers).buffer));

export class Session {
  readonly replica: Replica;
  /** The caller's rules. Empty: it may do everything. */
  rights = '';

  constructor(config: Partial<StoreConfig> = {}, featureLevel = SINCE.search) {
    this.replica = Replica.formed({ featureLevel, groupCount: 1 }, config);
  }

  /** Runs the commands as one request, and returns its bytes. */
  raw(protocol: 2 | 3, ...commands: Words[]): string {
    const list = commands.map((it) => ({
      words: typeof it === 'string' ? it.split(' ') : it,
      protocol,
    }));
    const value = encodeCommandList(list, [], this.rights);
    return this.replica
      .one({ operation: OPERATION.COMMANDS, value })
      .value.slice(RESULT_HEAD_BYTES);
  }

  /** The reply to the last command. */
  run(...commands: Words[]): Value {
    return valuesOf(this.raw(2, ...commands)).at(-1)!;
  }

  /** In dialect 2, unless the options name another. The parameter `v` is a vector. */
  search(query: string, options = ''): Value {
    const words = options === '' ? [] : options.split(' ');
    const vector = words.includes('PARAMS') ? [] : ['PARAMS', '2', 'v', floats(1, 0)];
    return this.run(['FT.SEARCH', 'i', query, 'DIALECT', '2', ...vector, ...words]);
  }

  /** The keys of the results in their order, or the error. */
  keys(query: string, options = ''): string {
    const reply = this.search(query, `NOCONTENT ${options}`.trim());
    return Array.isArray(reply) ? reply.slice(1).join('') : `${reply}`;
  }
}

// biome-ignore format: a table
const GOODS = [
  ['a', 'Red running shoes', 'light and fast', 'sport,sale', '80', '10.75,59.91', floats(1, 0)],
  ['b', 'Blue shoes', 'for a long run in the rain', 'sport', '120.0', '10.76,59.92', floats(2, 0)],
  ['c', 'Red wool hat', 'warm', 'winter,Sale', '25', '2.35,48.85', floats(0, 3)],
  ['d', 'Rain coat', 'goes with red shoes', 'winter,new-in', '200', '2.36,48.86', floats(4, 0)],
] as const;

/** The index `i` over the keys `a` to `e`. The last has only a title and a text. */
export function shop(config: Partial<StoreConfig> = {}, featureLevel = SINCE.search): Session {
  const session = new Session(config, featureLevel);
  session.run(
    'FT.CREATE i SCHEMA title TEXT WEIGHT 5 text TEXT tags TAG INDEXMISSING price NUMERIC ' +
      'place GEO look VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
  );
  session.run(['HSET', 'e', 'title', 'green hat', 'text', 'light']);
  for (const [key, title, text, tags, price, place, look] of [...GOODS].reverse()) {
    session.run(['HSET', key, ...Object.entries({ title, text, tags, price, place, look }).flat()]);
  }
  return session;
}
