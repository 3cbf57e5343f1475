/** What an export to an RDB file shares with DUMP. */
export { hasRedis8State, storedValueOf } from './stored-value.ts';
