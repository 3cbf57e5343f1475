/** Commands of different features on the same two hashes, so that each meets what the others leave. */
import type { TypeCalls } from './index.ts';

/** In most runs, more fields expire here at once than one entry removes. */
export const EXPIRING_TOGETHER = `HSETEX key:h PX soon-ms FIELDS 12${' serial 1'.repeat(7)} ! 1 # 1 $ 1 % 1 & 1`;

export const COMBINED_CALLS: Pick<TypeCalls, 'templates'> = {
  templates: [
    EXPIRING_TOGETHER,
    'HSET key:h KEPT 1 many*hash-pair',
    'HPEXPIRE key:h field-ms FIELDS counted*member',
    'HGETEX key:h field-expiry counted-fields',
    'HPERSIST key:h FIELDS counted*member',
    'HINCRBY key:h member 1',
    'HSETNX key:h member value',
    'HGETDEL key:h counted-fields',
    'HGETALL key:h',
    'HMGET key:h many*member',
    'COPY key:h key:h REPLACE',
    'RENAME key:h key:h',
    'MOVE key:h database',
    'PEXPIRE key:h field-ms',
    'DUMP key:h',
    'RESTORE key:h lasting timed-payload REPLACE',
    'LEASE GRANT key:e lease-ms OWNER me',
    'LEASE ATTACH key:e token 1 key:h',
    'LEASE ATTACH key:e token 2 key:h key',
    'LEASE REVOKE key:e token',
    'INDEX ADD indexed',
    'INDEX REMOVE indexed',
    'RANGE key-prefix ranging',
  ],
};
