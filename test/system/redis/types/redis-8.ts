/** What Redis 8.8 has added to strings, bitmaps, sorted sets and streams. */

import { xxh3 } from '../../../../src/base/hashing/xxh3.ts';
import { latin1, latin1Bytes } from '../../../../src/core/commands/arguments.ts';
import type { RespReply } from '../../../../src/core/protocol/resp/client.ts';
import type { RandomCommands, Words } from '../random-commands.ts';
import type { ValkeyTest } from './index.ts';
import { I64_MAX, I64_MIN, keyOf } from './shared.ts';
import { Draws } from './streams.ts';

/** Its last id is in the future. So `*` gives both servers the same ids, and no message expires. */
const AHEAD = 'x:ahead';
const AHEAD_MS = '9000000000000';
/** No other test uses it, so that the order of its idle entries does not depend on timing. */
const CLAIMED = 'x:claimed';

function increx(draw: RandomCommands): Words[] {
  const isFloat = draw.below(3) === 0;
  const floats = isFloat ? ['0.1', '-2.5', '1e300', 'inf', '-inf', '1e4932'] : [];
  const number = (): string => draw.integer('0', '1', '-3', '10', I64_MAX, I64_MIN, ...floats);
  const unit = draw.pick(['EX', 'PX', 'EXAT', 'PXAT']);
  const timed = [unit, draw.time(unit)];
  const option = (): Words =>
    draw.pick([
      ...[[], ['LBOUND', number()], ['ubound', number()], ['SATURATE'], ['SATURATE']],
      draw.pick([timed, timed, [...timed, 'ENX'], ['PERSIST'], ['ENX']]),
    ]);
  const key = draw.pick(['n1', 'n2', draw.key()]);
  const step = isFloat ? ['BYFLOAT', number()] : draw.pick([[], ['BYINT', number()]]);
  const command = ['INCREX', key, ...step, ...draw.some(3, option).flat()];
  return draw.pick([[command], [command, ['PEXPIRETIME', key]]]);
}

function byDigest(draw: RandomCommands): Words[] {
  const [key, value] = [draw.key(), draw.value()];
  const digest = xxh3(latin1Bytes(value)).toString(16).padStart(16, '0');
  const operand = draw.pick([digest, digest.toUpperCase(), '0'.repeat(16), value]);
  const condition = [draw.pick(['IFDEQ', 'ifdne', 'IFEQ', 'IFNE']), operand];
  // With GET, Redis sends two replies for a digest of another length.
  const more = operand.length === 16 ? draw.pick([[], ['GET'], ['KEEPTTL']]) : [];
  return [
    draw.below(5) === 0 ? ['DEL', key] : ['SET', key, value],
    draw.pick([
      ['SET', key, draw.value(), ...condition, ...more],
      ['DELEX', key, ...condition],
    ]),
    ['DIGEST', key],
  ];
}

function counting(draw: RandomCommands): Words {
  const keys = draw.some(3, keyOf(draw, draw.pick(['z', 'z', 's'])));
  const weights = draw.pick([[], ['WEIGHTS', ...keys.map(() => draw.pick(['2', '-0.5', '3']))]]);
  const rest = [`${keys.length}`, ...keys, ...weights, 'AGGREGATE', 'COUNT'];
  const name = draw.pick(['ZUNION', 'ZINTER']);
  return draw.pick([
    [name, ...rest, 'WITHSCORES'],
    [`${name}STORE`, 'z2', ...rest],
  ]);
}

function idempotent(draw: RandomCommands, it: Draws): Words[] {
  const name = (): string =>
    draw.below(30) === 0 ? '' : draw.pick(['a', 'b', '\xff', 'n'.repeat(300)]);
  const option = (): Words =>
    draw.pick([
      ['IDMP', name(), name()],
      ['idmpauto', name()],
    ]);
  const fields = draw.some(2, () => [name(), draw.pick(['', 'v'])]).flat();
  const setting = (): Words => [
    draw.pick(['IDMP-DURATION', 'IDMP-MAXSIZE']),
    draw.integer('2', '3', '100', '0', '86401'),
  ];
  const add = [
    'XADD',
    AHEAD,
    ...option(),
    ...it.rarely(...draw.pick([option(), ['MAXLEN', '5']])),
    '*',
    ...fields,
  ];
  return [
    ['XADD', AHEAD, 'MAXLEN', '20', `${AHEAD_MS}-*`, 'f', 'v'],
    ...draw.pick([
      ...Array<Words[]>(6).fill([add]),
      [['XADD', AHEAD, ...option(), it.id(), 'f', 'v']],
      [['XCFGSET', AHEAD, ...draw.some(2, setting).flat()]],
      [['XIDMPRECORD', AHEAD, name() && 'recorded', name() && 'm', `${AHEAD_MS}-${draw.below(9)}`]],
    ]),
    ['XINFO', 'STREAM', AHEAD],
  ];
}

function claiming(draw: RandomCommands, it: Draws): Words[] {
  const id = (): string => `1-${draw.below(8)}`;
  let step = 0;
  const oldTime = (): string => `${1000 * (1 + draw.below(9)) + step++}`;
  const change = (): Words =>
    draw.pick([
      ['XCLAIM', CLAIMED, 'g', it.consumer(), '0', id(), 'FORCE', 'TIME', oldTime()],
      [
        'XNACK',
        CLAIMED,
        'g',
        draw.pick(['SILENT', 'FAIL', 'FATAL']),
        'IDS',
        '2',
        id(),
        id(),
        ...it.maybe('FORCE'),
      ],
      draw.pick([
        ['XDEL', CLAIMED, id()],
        ['XACK', CLAIMED, 'g', id()],
      ]),
      [
        ...['XREADGROUP', 'GROUP', 'g', it.consumer(), ...it.counted(), ...it.rarely('NOACK')],
        ...[
          'CLAIM',
          draw.integer('86400000', '86400000', '86400000', '-1'),
          'STREAMS',
          CLAIMED,
          draw.pick(['>', '>', '>', '0']),
        ],
      ],
    ]);
  return [
    ['DEL', CLAIMED],
    ...draw.some(8, () => ['XADD', CLAIMED, '1-*', 'f', 'v']),
    ['XGROUP', 'CREATE', CLAIMED, 'g', draw.pick(['0', '$', id()])],
    ...draw.some(12, change),
    ['XINFO', 'STREAM', CLAIMED, 'FULL'],
  ];
}

function settlingKinds(draw: RandomCommands, it: Draws): (() => Words)[] {
  const policy = (): Words => draw.pick([[], ['KEEPREF'], ['delref'], ['ACKED'], ['ACKED']]);
  const ids = (): Words => {
    const listed = draw.some(4, it.id);
    return ['IDS', draw.below(15) === 0 ? it.count() : `${listed.length}`, ...listed];
  };
  // Where MAXLEN with ACKED stops in Redis depends on its nodes, unless the stream is to be emptied.
  const trimming = (): Words =>
    draw.pick([
      [draw.pick(['KEEPREF', 'DELREF']), ...it.trimming()],
      [
        ...draw.pick([
          ['MINID', it.id()],
          ['MAXLEN', '0'],
        ]),
        'ACKED',
      ],
    ]);
  return [
    () => ['XDELEX', it.grouped(), ...policy(), ...ids(), ...it.rarely(...policy())],
    () => ['XACKDEL', it.grouped(), it.group(), ...policy(), ...ids()],
    () => [
      ...['XNACK', it.grouped(), it.group(), draw.pick(['SILENT', 'fail', 'FATAL']), ...ids()],
      ...[...it.rarely('RETRYCOUNT', it.count()), ...it.maybe('FORCE')],
    ],
    () =>
      draw.pick([
        ['XTRIM', it.key(), ...trimming()],
        ['XADD', it.key(), ...trimming(), '1-*', 'f', 'v'],
      ]),
    () => ['XREAD', ...it.counted(), ...it.sources(it.key, ['+'])],
  ];
}

/** Of a claimed entry's idle time, only whether it is 0 counts. */
function withoutIdleTimes({ kind, items, bytes }: RespReply): string {
  if (items.length === 0) return latin1(bytes);
  const isTime = (at: number): boolean => items.length === 4 && at === 2 && items[at]!.kind === ':';
  return `${kind}[${items.map((it, at) => (isTime(at) ? latin1(it.value!) === '0' : withoutIdleTimes(it)))}]`;
}

export const REDIS_8: ValkeyTest = {
  names: [
    ...[
      'SET',
      'DELEX',
      'DIGEST',
      'INCREX',
      'BITOP',
      'ZUNION',
      'ZINTER',
      'ZUNIONSTORE',
      'ZINTERSTORE',
    ],
    ...['XADD', 'XTRIM', 'XREADGROUP', 'XDELEX', 'XACKDEL', 'XNACK', 'XCFGSET', 'XIDMPRECORD'],
  ],
  kinds(draw) {
    const it = new Draws(draw);
    const single = [
      ...settlingKinds(draw, it),
      () => ['DIGEST', draw.key()],
      () => [
        'BITOP',
        draw.pick(['DIFF', 'diff1', 'ANDOR', 'ONE']),
        draw.key(),
        ...draw.some(4, draw.key),
      ],
      () => counting(draw),
    ];
    return [
      ...single.map((kind) => () => [kind()]),
      ...[increx, increx, byDigest, idempotent, claiming].map((kind) => () => kind(draw, it)),
    ];
  },
  probes: [],
  views: { XREADGROUP: withoutIdleTimes },
};
