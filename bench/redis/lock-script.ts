/** Redlock's script for releasing a lock, from Redis' manual. */
import { sha1Hex } from '../../src/base/sha1.ts';

export const UNLOCK = `if redis.call("get",KEYS[1]) == ARGV[1] then
    return redis.call("del",KEYS[1])
else
    return 0
end`;
export const UNLOCK_SHA = sha1Hex(Buffer.from(UNLOCK), 0, UNLOCK.length);
export const LOCK_TOKEN = '0123456789abcdef0123456789abcdef';
