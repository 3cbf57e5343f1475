import type { TypeCalls } from './index.ts';

export const SET_CALLS: TypeCalls = {
  letter: 's',
  templates: [
    'SADD key:s many*member',
    'SADD key:s many*member',
    'SADD key:s many*serial',
    'SREM key:s many*member',
    'SPOP key:s taken',
    'SMOVE key:s key:s member',
    'SCARD key:s',
    'SISMEMBER key:s member',
    'SMISMEMBER key:s many*member',
    'SMEMBERS key:s',
    'SRANDMEMBER key:s all-or-none',
    'SSCAN key:s cell-cursor cell-scanning cell-scanning',
    'SINTER key:s more-sets',
    'SUNION key:s more-sets',
    'SDIFF key:s more-sets',
    'SINTERSTORE key:s key:s more-sets',
    'SUNIONSTORE key:s key:s more-sets',
    'SDIFFSTORE key:s key:s more-sets',
    'SINTERCARD set-keys set-limit',
  ],
  choices: {
    'more-sets': ['', 'key:s', 'key:s', 'key:s key:s'],
    'set-keys': ['1 key:s', '2 key:s key:s', '2 key:s key:s', '0 key:s', '7 key:s'],
    'set-limit': ['', '', 'LIMIT index', 'LIMIT'],
  },
};
