/** The libraries that workloads load. Most of their functions are scripts of family.ts. */

import { complete } from '../../../../src/core/budget/job.ts';
import { SINCE } from '../../../../src/core/capabilities.ts';
import { STATUS } from '../../../../src/core/types.ts';
import { bytesOf, textIn } from '../commands.ts';
import { framed } from '../payloads.ts';
import { FAMILY, type Known, Stopped } from './family.ts';

export interface KnownFunction extends Known {
  readonly name: string;
  readonly flag: 'no-writes' | 'allow-oom' | null;
}

export interface KnownLibrary {
  readonly name: string;
  readonly source: string;
  /** The first is in line 3, and each has one line. */
  readonly functions: readonly KnownFunction[];
}

type Name = keyof typeof FAMILY;

const scripts = (...names: Name[]): KnownFunction[] =>
  names.map((name) => ({ ...FAMILY[name], name, flag: null }));

/** Each call finds the counter as the library's code has left it, and fails from the capability `libraryCounters` on. */
const counter = (version: string): KnownFunction => ({
  name: 'count',
  flag: null,
  source: `calls = calls + 1 return redis.call('set', KEYS[1], '${version}:' .. calls)`,
  run({ call, keys, level }) {
    const reply = call('SET', keys[0]!, `${version}:1`);
    if (level >= SINCE.libraryCounters) throw new Stopped(STATUS.LIBRARY_STATE_CHANGED);
    return reply;
  },
});

/** Stores which version of its library runs. */
const versioned = (version: string): KnownFunction => ({
  name: 'version',
  flag: null,
  source: `return redis.call('set', KEYS[1], '${version}')`,
  run: ({ call, keys }) => call('SET', keys[0]!, version),
});

const COMMON: readonly KnownFunction[] = [
  ...scripts('call', 'pcall', 'unlock', 'raise', 'loop', 'longBetween'),
  { ...FAMILY.call, name: 'noWrites', flag: 'no-writes' },
  { ...FAMILY.call, name: 'allowOom', flag: 'allow-oom' },
];

function library(name: string, functions: readonly KnownFunction[]): KnownLibrary {
  const lines = functions.map(
    ({ name, flag, source }) =>
      `redis.register_function{function_name='${name}', flags={${flag === null ? '' : `'${flag}'`}}, ` +
      `callback=function(KEYS, ARGV) ${source} end}`,
  );
  return {
    name,
    functions,
    source: [`#!lua name=${name}`, 'local calls = 0', ...lines].join('\n'),
  };
}

/** The first and the third cannot be loaded together. */
export const LIBRARIES: readonly KnownLibrary[] = [
  library('main', [...COMMON, counter('first'), ...scripts('move'), versioned('first')]),
  library('main', [counter('second'), ...COMMON, versioned('second')]),
  library('side', scripts('move', 'stamp')),
  library('empty', []),
];

export const dumpOf = (sources: readonly string[]): string => {
  const bytes = framed(11, (output) => {
    for (const source of sources) {
      output.byte(245);
      complete(output.string(bytesOf(source)));
    }
  });
  return textIn(bytes, 0, bytes.length);
};

/** The payloads that workloads restore. */
export const DUMPS: ReadonlyMap<string, readonly KnownLibrary[]> = new Map(
  [[], [0], [1, 2], [0, 2], [2]].map((places) => {
    const libraries = places.map((place) => LIBRARIES[place]!);
    return [dumpOf(libraries.map(({ source }) => source)), libraries];
  }),
);
