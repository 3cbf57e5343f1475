import { ApexClient } from 'apex-kv-client';

const client = new ApexClient(process.argv[2] ?? '127.0.0.1:7001');

await client.put('greeting', 'hello');
console.log(await client.get('greeting'));

// Applied exactly once, even if the leader dies meanwhile.
console.log(await client.increment('visits'), 'visits');

// A lock that frees itself after ten seconds, and that only its holder can release.
const revision = await client.putIf('lock', 'me', { is: 'absent' }, { ttlMs: 10_000 });
if (revision !== null) await client.deleteIf('lock', { is: 'revision', revision });

await client.close();
