// node login.mjs URL AUTHORITY KEY: increments KEY with ioredis, and prints the result or the error.
import { readFileSync } from 'node:fs';
import Redis from 'ioredis';

const [url, authority, key] = process.argv.slice(2);
const redis = new Redis(url, { tls: { ca: readFileSync(authority) }, connectTimeout: 120_000 });
// A failed login also fails the command.
redis.on('error', () => {});
console.log(await redis.incr(key).then(String, ({ message }) => message));
redis.disconnect();
