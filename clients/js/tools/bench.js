/** bench.js apex|redis HOST:PORT get|put DEPTH SECONDS (clients/conformance/README.md) */
const { ApexClient } = require('../apex_kv.js');

const KEYS = Array.from({ length: 1000 }, (_, at) => `key:${at}`);
const VALUE = 'v'.repeat(100);

/** Each function sends one request for each key, and waits for all. */
function apex(address) {
  const client = new ApexClient(address);
  const each = (call) => (keys) =>
    keys.length === 1 ? call(keys[0]) : Promise.all(keys.map(call));
  return {
    get: each((key) => client.get(key)),
    put: each((key) => client.put(key, VALUE)),
    close: () => client.close(),
  };
}

function redis(address) {
  const client = new (require('ioredis'))(`redis://${address}`);
  const each = (call) => (keys) =>
    keys.length === 1 ? call(client, keys[0]) : keys.reduce(call, client.pipeline()).exec();
  return {
    get: each((to, key) => to.get(key)),
    put: each((to, key) => to.set(key, VALUE)),
    close: () => client.quit(),
  };
}

async function main([server, address, operation, depth, seconds]) {
  const client = { apex, redis }[server](address);
  await client.put(KEYS);
  const began = performance.now();
  let count = 0;
  while (performance.now() - began < seconds * 1000) {
    const keys = [];
    while (keys.length < Number(depth)) keys.push(KEYS[count++ % KEYS.length]);
    await client[operation](keys);
  }
  console.log(JSON.stringify({ opsPerSecond: (count * 1000) / (performance.now() - began) }));
  await client.close();
}

main(process.argv.slice(2));
