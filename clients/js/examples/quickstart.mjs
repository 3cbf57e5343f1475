import { ApexClient } from 'apex-kv-client';

const client = new ApexClient(process.argv[2] ?? '127.0.0.1:7001');

await client.put('greeting', 'hello');
console.log(await client.get('greeting'));

// Applied exactly once, even if the leader dies meanwhile.
console.log(await client.increment('visits'), 'visits');

// A lock that frees itself after ten seconds, and a write that happens only while we hold it.
const revision = await client.putIf('lock', 'me', { is: 'absent' }, { ttlMs: 10_000 });
if (revision !== null) {
  const { succeeded, results } = await client.transaction(
    [{ key: 'lock', is: 'revision', revision }],
    [
      { op: 'put', key: 'report', value: 'ready' },
      { op: 'delete', key: 'lock' },
    ],
  );
  // `succeeded` says only that the conditions held. Each command has its own status.
  const failed = results.find(({ status }) => status !== 'OK');
  if (failed !== undefined) throw new Error(`a command ended with ${failed.status}`);
  console.log('written:', succeeded);
}

await client.close();
