/** Commands that take JSON documents, Bloom filters, indexed keys and queues through the other features. */
import { BLOOM_CALLS } from './bloom.ts';
import type { TypeCalls } from './index.ts';
import { JSON_CALLS } from './json.ts';

const someOf = ({ templates }: TypeCalls, names: RegExp): string[] =>
  templates.filter((it) => names.test(it));

/** The keys with `doc:` are those of the search indexes in random-searches.ts. */
export const MIXED_CALLS: Omit<TypeCalls, 'letter'> = {
  templates: [
    ...someOf(JSON_CALLS, /^JSON\.(M?SET|MERGE|DEL|NUMINCRBY|ARRAPPEND|ARRPOP|M?GET) /),
    ...someOf(BLOOM_CALLS, /^BF\.(M?ADD|INSERT|M?EXISTS|LOADCHUNK) /),
    'JSON.SET mixed-key $ json-document',
    'BF.ADD mixed-key serial',
    'BF.LOADCHUNK key:b 1 bloom-chunk',
    'HSET mixed-key tags serial',
    'PEXPIRE mixed-key ms',
    'PEXPIRE mixed-key round-ms',
    'PERSIST mixed-key',
    'RENAME mixed-key mixed-key',
    'COPY mixed-key mixed-key REPLACE',
    'COPY mixed-key mixed-key DB database REPLACE',
    'MOVE mixed-key database',
    'DUMP mixed-key',
    'DUMP key:b',
    'RESTORE mixed-key lasting json-payload REPLACE',
    'SET mixed-key value KEEPTTL',
    'DEL mixed-key',
    'RANGE key-prefix WITHCOUNT ranging',
    'RANGE key-prefix KEYSONLY ranging',
    'SWAPDB swapped swapped',
    'FLUSHDB',
    'FLUSHALL',
  ],
  choices: {
    // Some pass within a round of entries/mixed-features.ts, and some outlast it.
    'round-ms': ['10', '10', '400', '3000', '3000'],
    'mixed-key': ['key:j', 'key:j', 'key:b', 'key:b', 'key:l', 'key:z', 'key:doc:h', 'key:doc:j'],
  },
};
