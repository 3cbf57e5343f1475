/** Runs `kv import` against real redis-servers with other clocks, rights, TLS and cluster mode. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { EXIT } from '../../../src/base/exit.ts';
import { type Address, addressText } from '../../../src/client/address.ts';
import { textOf, type Word } from '../../../src/core/protocol/resp/client.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { LAUNCHER, NodeProcess } from '../harness/node-process.ts';
import { output, run } from '../harness/programs.ts';
import { connect, PATIENCE_MS, withRedis } from '../harness/redis-server.ts';

const HOUR_MS = 3_600_000;
const COPIED = /copied 1 key, skipped 0\n$/;

/** Words before `import` are variables of the environment. */
type Outcome = readonly [line: string, status: number, message: RegExp];

interface Place {
  readonly to: Address;
  readonly folder: string;
}

export async function importFromSetups(cluster: Cluster, folder: string): Promise<string> {
  const place = { to: cluster.address(1), folder };
  const checks = [otherClocks, logins, databases, certificates, redisCluster];
  const ends = await Promise.allSettled(checks.map((check) => check(place)));
  await ask(place.to, ['FLUSHALL']);
  return ends
    .map((end) => (end.status === 'fulfilled' ? end.value : assert.fail(end.reason)))
    .join(', ');
}

async function expectAll({ to, folder }: Place, outcomes: readonly Outcome[]): Promise<void> {
  for (const [line, status, message] of outcomes) {
    const [variables, args] = line.split('import ').map((part) => part.split(' '));
    const command = ['env', ...variables!.filter(Boolean), LAUNCHER, 'import', ...args!] as const;
    // The cluster is open, so only the rows about that refusal go without this flag.
    const flags = status === EXIT.PRECONDITION_FAILED ? [] : ['--allow-open-copy'];
    const ran = await run([...command, '--to', addressText(to), ...flags], { cwd: folder });
    // A slow run also prints its progress.
    const said = ran.stderr.replace(/^copied \d+ of about .*\n/gm, '');
    assert.match(said, message, `${line}\n${ran.stderr}`);
    assert.doesNotMatch(ran.stderr, /secret|SSL routines/);
    assert.equal(ran.status, status, line);
  }
}

async function ask(address: Address, ...commands: Word[][]): Promise<(string | null)[]> {
  const connection = connect(address);
  return (await connection.pipeline(commands).finally(() => connection.close())).map(textOf);
}

const user = (name: string, rights: string): string[] =>
  `--user ${name} on >secret ${rights}`.split(' ');

function otherClocks({ folder }: Place): Promise<string> {
  const users = [...user('reader', '~* +@read'), ...user('old', '~* +@read +time -pexpiretime')];
  return withRedis(users, async (redis) => {
    for (const [name, shiftMs, word] of [
      ['reader', 2 * HOUR_MS, 'ahead of'],
      ['old', -2 * HOUR_MS, 'behind'],
    ] as const) {
      await ask(redis, ['SET', 'session', 'v', 'PX', `${HOUR_MS}`]);
      await withShiftedNode(shiftMs, folder, async (to) => {
        const said = new RegExp(`clock is 7[12]\\d\\d s ${word} Redis' clock.*\ncopied 1 key`);
        const line = `import redis://${name}:secret@${addressText(redis)}/0`;
        await expectAll({ to, folder }, [[line, EXIT.OK, said]]);
        const leftMs = Number((await ask(to, ['PTTL', 'session']))[0]);
        assert.ok(leftMs > HOUR_MS / 2 && leftMs <= HOUR_MS, `${leftMs} ms remain`);
      });
    }
    return 'other clocks';
  });
}

async function withShiftedNode(
  shiftMs: number,
  folder: string,
  use: (address: Address) => Promise<void>,
): Promise<void> {
  const address = { host: HOST, port: await freePort(new Set()) };
  const shift = `data:text/javascript,Date.now=(now=>()=>now()+${shiftMs})(Date.now)`;
  const args = ['serve', '--port', `${address.port}`, '--wal-dir', `data${shiftMs}`];
  const at = { logFile: join(folder, 'node.log'), folder };
  const node = new NodeProcess(1, args, at, ['env', `NODE_OPTIONS=--import=${shift}`, LAUNCHER]);
  try {
    await output([LAUNCHER, 'healthcheck', '--wait', '2m', addressText(address)]);
    await use(address);
  } finally {
    await node.end('SIGKILL');
  }
}

function logins(place: Place): Promise<string> {
  const users = [
    ...user('reader', '~* +@read'),
    ...user('narrow', '~other:* +@read'),
    ...user('exact', '~* +@read -pttl'),
  ];
  return withRedis(['--requirepass', 'main-secret', ...users], async (redis) => {
    await ask(redis, ['AUTH', 'main-secret'], ['SET', 'login', 'v', 'EX', '3600']);
    const at = addressText(redis);
    await expectAll(place, [
      [`import redis://main-secret@${at}`, EXIT.OK, /^Redis has 1 key\ncopied 1 key/],
      [
        `REDISCLI_AUTH=secret import redis://reader@${at}`,
        EXIT.ERROR,
        /other databases.*\+info.*--allow-missing databases/s,
      ],
      [`import redis://wrong-secret@${at}`, EXIT.NOT_AUTHORISED, /WRONGPASS.*Check the user/],
      [`import redis://reader:secret@${at}/1`, EXIT.NOT_AUTHORISED, /needs the right \+select/],
      [`import redis://narrow:secret@${at}`, EXIT.NOT_AUTHORISED, /needs the right ~\*/],
      [`import redis://exact:secret@${at}/0`, EXIT.OK, /could not check Redis' clock.*\+pttl/],
    ]);
    assert.ok(Number((await ask(place.to, ['TTL', 'login']))[0]) > 1800);
    return 'logins';
  });
}

function databases(place: Place): Promise<string> {
  const users = [...user('fixed', '~* +@read +info'), ...user('blind', '~* +@read +select')];
  return withRedis(['--databases', '32', ...users], async (redis) => {
    for (const index of ['0', '3', '20']) await ask(redis, ['SELECT', index], ['SET', 'db', index]);
    const at = addressText(redis);
    await expectAll(place, [
      [`import redis://fixed:secret@${at}`, EXIT.ERROR, /database 3 has.*\+select.*copied 1 key/s],
      [`import redis://blind:secret@${at}`, EXIT.ERROR, /^database 20 .*--db\nRedis has 2 keys/],
      [`import redis://${at} --allow-missing databases`, EXIT.OK, /^database 20 /],
    ]);
    const got = await ask(place.to, ['GET', 'db'], ['SELECT', '3'], ['GET', 'db']);
    assert.deepEqual(got, ['0', 'OK', '3']);
    return 'databases';
  });
}

async function certificates(place: Place): Promise<string> {
  const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
  for (const name of ['redis', 'client', 'stranger']) {
    const words = `req -x509 ${key} -subj /CN=${name} -keyout ${name}.key -out ${name}.crt`;
    await output(['openssl', ...words.split(' ')], { cwd: place.folder });
  }
  const port = await freePort(new Set());
  const files = '--tls-cert-file redis.crt --tls-key-file redis.key --tls-ca-cert-file client.crt';
  return withRedis(
    ['--dir', place.folder, ...`--tls-port ${port} ${files}`.split(' ')],
    async (plain) => {
      await ask(plain, ['SET', 'tls', 'v']);
      const [secure, bare] = [`import rediss://${HOST}:${port}`, `import redis://${HOST}:${port}`];
      const trust = '--cacert redis.crt --sni redis';
      const own = '--cert client.crt --key client.key';
      await expectAll(place, [
        [`${secure} ${trust} ${own}`, EXIT.OK, COPIED],
        [`${bare} --tls --cacertdir . --sni redis ${own}`, EXIT.OK, COPIED],
        [`${secure} --insecure ${own}`, EXIT.OK, COPIED],
        [`${secure} ${trust} ${own}`, EXIT.PRECONDITION_FAILED, /needs a certificate/],
        [`${secure} ${trust}`, EXIT.NOT_AUTHORISED, /certificate required.*--cert and --key/],
        [`${secure} ${own}`, EXIT.UNAVAILABLE, /self-signed.*--cacert/],
        [`${secure} --cacert redis.crt ${own}`, EXIT.UNAVAILABLE, /--sni/],
        [
          `${secure} --cert client.crt --key stranger.key`,
          EXIT.USAGE,
          /cannot use --cert and --key/,
        ],
        [`${secure} --cacert redis.key`, EXIT.USAGE, /has no certificate in PEM format/],
        [`${bare} ${own}`, EXIT.USAGE, /--cert needs TLS/],
        [bare, EXIT.UNAVAILABLE, /begin the URL with rediss:/],
        [`import redis://nobody@${addressText(plain)}`, EXIT.OK, /as its default user/],
      ]);
      return 'certificates';
    },
  );
}

/** The first master has the key `a`. The second has `b`, and the empty key that the import probes. */
async function redisCluster(place: Place): Promise<string> {
  const taken = new Set<number>();
  const buses = [await freePort(taken), await freePort(taken)] as const;
  const flags = (bus: number): string[] => [
    ...['--dir', place.folder, '--cluster-enabled', 'yes', '--cluster-port', `${bus}`],
    ...['--cluster-config-file', `nodes-${bus}.conf`, ...user('reader', '~* +@read')],
  ];
  return withRedis(flags(buses[0]), (first) =>
    withRedis(flags(buses[1]), async (second) => {
      await ask(first, ['CLUSTER', 'ADDSLOTSRANGE', '8192', '16383']);
      const meet = ['CLUSTER', 'MEET', HOST, `${first.port}`, `${buses[0]}`];
      await ask(second, ['CLUSTER', 'ADDSLOTSRANGE', '0', '8191'], meet);
      await until('the Redis Cluster serves', PATIENCE_MS, async () => {
        const [a] = await ask(first, ['SET', 'a', 'v', 'PXAT', '4000000000123']);
        return a === 'OK' && (await ask(second, ['SET', 'b', 'v']))[0] === 'OK';
      });
      const said = /one node of a Redis Cluster.*\+info.*--allow-missing masters/s;
      await expectAll(place, [
        [`import redis://reader:secret@${addressText(first)}/0`, EXIT.ERROR, said],
        [`import redis://${addressText(first)}`, EXIT.OK, /2 keys on 2 masters/],
      ]);
      const got = await ask(place.to, ['PEXPIRETIME', 'a'], ['GET', 'b']);
      assert.deepEqual(got, ['4000000000123', 'v']);
      return 'a Redis Cluster';
    }),
  );
}
