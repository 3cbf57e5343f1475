import type { TypeCalls } from './index.ts';

export const HASH_CALLS: TypeCalls = {
  letter: 'h',
  templates: [
    'HSET key:h many*hash-pair',
    'HSET key:h many*hash-pair',
    'HSET key:h member value pair-rest',
    'HMSET key:h member value pair-rest',
    'HSETNX key:h member value',
    'HDEL key:h many*member',
    'HGETDEL key:h counted-fields',
    'HSETEX key:h if-key if-fields field-expiry FIELDS 1 hash-pair',
    'HSETEX key:h PX field-ms FIELDS 3 hash-pair hash-pair hash-pair',
    'HEXPIRE key:h seconds when when counted-fields',
    'HPEXPIRE key:h field-ms FIELDS counted*member',
    'HPEXPIRE key:h ms when counted-fields',
    'HEXPIREAT key:h unix-seconds when counted-fields',
    'HPEXPIREAT key:h unix-ms when counted-fields',
    'HGETEX key:h field-expiry counted-fields',
    'HPERSIST key:h counted-fields',
    'HTTL key:h counted-fields',
    'HPTTL key:h counted-fields',
    'HEXPIRETIME key:h counted-fields',
    'HPEXPIRETIME key:h counted-fields',
    'HINCRBY key:h member number',
    'HINCRBYFLOAT key:h member number',
    'HGET key:h member',
    'HMGET key:h many*member',
    'HGETALL key:h',
    'HKEYS key:h',
    'HVALS key:h',
    'HLEN key:h',
    'HEXISTS key:h member',
    'HSTRLEN key:h member',
    'HRANDFIELD key:h all-or-none with-values',
    'HSCAN key:h cell-cursor cell-scanning cell-scanning',
  ],
  choices: {
    member: [...Array<string>(30).fill('serial'), 'empty', 'M\r\n\xff', 'm'.repeat(300)],
    element: [...Array<string>(30).fill('serial'), 'value', 'e'.repeat(70), 'f'.repeat(250)],
    'hash-pair': ['member element'],
    'counted-fields': [
      ...Array<string>(5).fill('FIELDS counted*member'),
      ...['Fields number member', '? 1 member'],
    ],
    'field-ms': ['1', '20', '100', '400', '3000'],
    'soon-ms': ['1', '1', '2', '4'],
    'field-expiry': ['expiry', 'expiry', 'expiry', 'expiry expiry', 'EX'],
    'if-key': ['', '', '', 'NX', 'XX', 'Xx XX'],
    'if-fields': ['', '', '', 'FNX', 'FXX', 'FNX FXX'],
    'pair-rest': ['', '', '', 'member'],
    'all-or-none': ['0', '100000', '100000', '9223372036854775807', '-9223372036854775808', '?'],
    'with-values': ['', '', 'WITHVALUES', 'WithValues', '?'],
    'cell-cursor': ['0', '0', '0', '1073741824', '2000000000', '?'],
    'cell-scanning': ['', 'COUNT number', 'COUNT 100', 'MATCH pattern', 'TYPE HASH', 'only-keys'],
    'only-keys': ['NOVALUES', 'NoScores'],
  },
};

/** The favourites of a client whose fields expire all the time, often several at once. */
export const FIELD_CALLS: Pick<TypeCalls, 'templates'> = {
  templates: [
    ...Array<string[]>(4)
      .fill(HASH_CALLS.templates.filter((it) => it.includes('field-ms')))
      .flat(),
    ...HASH_CALLS.templates.filter((it) => !/^HEXPIRE|AT /.test(it)),
    ...Array<string>(4).fill(`HSETEX key:h PX field-ms FIELDS 7${' member 1'.repeat(7)}`),
    'COPY key:h key:h REPLACE',
    'RENAME key:h key:h',
    'PEXPIRE key:h field-ms',
  ],
};
