import { ApexClient } from 'apex-kv-client';

const client = new ApexClient(process.argv[2] ?? '127.0.0.1:7001');

await client.put('greeting', 'hello');
console.log(await client.get('greeting'));

// Applied exactly once, even if the leader dies meanwhile.
console.log(await client.increment('visits'), 'visits');

// A lock that renews itself, and a write that takes effect only while we hold it.
const lock = await client.lock('lock');
await lock.put('report', 'ready');
console.log('written with the token', lock.token);
await lock.release();

await client.close();
