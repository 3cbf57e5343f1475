/** FUNCTION and FCALL. Each kind has several commands, so that none is wrapped in a script. */

import { dumpOf } from '../../../../sim/check/reference/scripts/known-libraries.ts';
import { latin1 } from '../../../../src/core/commands/arguments.ts';
import { type RespReply, textOf } from '../../../../src/core/protocol/resp/client.ts';
import type { Words } from '../random-commands.ts';
import type { TypeTest } from './index.ts';

const LIBRARIES = ['one', 'One', 'two', 'lib_3'];
const NAMES = ['get', 'put', 'Echo', 'f_4', 'f5', 'f6'];
const BAD_HEADS = [
  ...['', '#!lua', '#!js name=one', '#!lua name=one name=two', '#!lua name=one x=1', '#!lua name='],
  ...['#!lua name=a-b', '#!lua name="one', '#!LUA NAME="two"', '#! name=one'],
];
const BODIES = [
  "return redis.call('get', keys[1])",
  "return redis.pcall('set', keys[1], args[1])",
  "return redis.call('incr', keys[1])",
  'return {keys, args}',
  'return cjson.encode(args)',
  'redis.setresp(3) return {map = {a = true}}',
  'return KEYS',
  'global = 1',
  "error('MINE ' .. #args)",
  "return redis.error_reply('MINE')",
  "return redis.call('fcall', 'get', 0)",
  'return type(redis.register_function)',
  "early.register_function('late', function() end)",
  'return early.call',
  'return early.LOG_WARNING',
];
const FLAGS = ['no-writes', 'no-writes', 'NO-WRITES', 'allow-oom', 'allow-stale', 'no-cluster'];
const F = 'function() end';
const BAD_LINES = [
  ...[
    '(',
    'global = 1',
    'local x = type',
    "redis.call('ping')",
    'local x = nil + 1',
    'redis.log(0)',
  ],
  ...['redis.x = 1', "redis.log(redis.LOG_DEBUG, ('x'):rep(2))", 'do return end'],
  ...[
    ...['()', '(1)', `({}, ${F})`, "('f', 1)", `('a-b', ${F})`, `('', ${F})`, `('f', ${F}, 1)`],
    ...['{}', "{function_name = 'f'}", `{callback = ${F}}`, '{function_name = {}}', '{other = 1}'],
    ...['{description = {}}', '{callback = 1}', '{flags = 1}', "{flags = {'x'}}", '{[{}] = 1}'],
  ].map((given) => `redis.register_function${given}`),
];

const raw = ({ bytes }: RespReply): string => latin1(bytes);

/** Redis lists libraries and functions in the order of a hash. */
function sortedList(reply: RespReply): string {
  const libraries = reply.items.map(({ kind, items }) => [
    kind,
    ...items.map((item, at) => (at === 5 ? item.items.map(raw).sort() : raw(item))),
  ]);
  return libraries
    .map((library) => JSON.stringify(library))
    .sort()
    .join();
}

export const FUNCTIONS: TypeTest = {
  kinds(draw) {
    if (draw.level < 5) return [];
    const register = (name: string): string => {
      const callback = `function(keys, args) ${draw.pick(BODIES)} end`;
      if (draw.below(3) === 0) return `redis.register_function('${name}', ${callback})`;
      const flags = [...draw.some(2, () => `'${draw.pick(FLAGS)}'`)].slice(draw.below(2));
      const description = draw.pick(['', 'description = \'a "b"\\n\\255\', ']);
      return `redis.register_function{function_name = '${name}', ${description}flags = {${flags}}, callback = ${callback}}`;
    };
    // Of several names that exist already, Redis may report any. So only one can.
    const source = (): string => {
      const library = draw.pick(LIBRARIES);
      const head = draw.below(12) === 0 ? draw.pick(BAD_HEADS) : `#!lua name=${library}`;
      const own = head.includes(`=${library}`)
        ? [register(`own${LIBRARIES.indexOf(library)}`)]
        : [];
      const bad = draw.below(5) === 0 ? [draw.pick(BAD_LINES)] : [];
      return [head, 'local early = redis', ...bad, register(draw.pick(NAMES)), ...own].join('\n');
    };
    const call = (): Words => {
      const name = draw.pick([...NAMES, 'own0', 'own2', 'ECHO', 'none']);
      const count = draw.pick(['1', '1', '1', '1', '0', '2', '3', '-1', 'x']);
      return [
        draw.pick(['FCALL', 'FCALL', 'fcall_ro']),
        name,
        count,
        draw.key(),
        draw.pick(['1', 'v']),
      ];
    };
    const list = (): Words => {
      const pattern = ['LIBRARYNAME', draw.pick(['*', 'O*', 't?o', '[A-Z]ne', ''])];
      const options = [pattern, pattern, ['WITHCODE'], ['withcode'], ['libraryname'], ['x'], []];
      return ['LIST', ...draw.some(2, () => draw.pick(options)).flat()];
    };
    const policies = [[], ['APPEND'], ['replace'], ['REPLACE'], ['FLUSH'], ['x'], ['FLUSH', 'x']];
    const forms: (() => Words)[] = [
      () => ['LOAD', 'REPLACE', source()],
      () => ['LOAD', 'replace', source()],
      () => ['LOAD', ...draw.pick([[], [], [], ['x']]), source()],
      () => ['DELETE', draw.pick([...LIBRARIES, 'none'])],
      () => [
        'RESTORE',
        draw.below(8) === 0 ? draw.value() : dumpOf([source()]),
        ...draw.pick(policies),
      ],
      () =>
        draw.pick([['STATS'], ['KILL'], ['DUMP'], ['FLUSH', draw.pick(['SYNC', 'async', 'x'])]]),
      list,
    ];
    return [() => [['FUNCTION', ...draw.pick(forms)()], ...draw.some(4, call)]];
  },
  probes: [],
  views: {
    FUNCTION(reply, [, subcommand]) {
      // lua.ts gives each server the other's dump. Here only the version must be equal.
      if (subcommand === 'DUMP') return textOf(reply)!.slice(-10, -8);
      return subcommand === 'LIST' ? sortedList(reply) : null;
    },
  },
};
