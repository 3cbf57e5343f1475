/** Certificates from elsewhere. The real `openssl` makes them. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { until } from '../testing/cluster.ts';
import { folderOfAll } from '../testing/folders.ts';
import { ANY_PORTS, Caller, openStation, TLS_NETS } from '../testing/tls.ts';
import { checkedSet, type Holder, readFiles } from './set.ts';

const DAY_MS = 86_400_000;
const P256 = '-newkey ec -pkeyopt ec_paramgen_curve:P-256';
const LEAF = '-addext basicConstraints=CA:FALSE';
const BY_MIDDLE = `-CA middle.crt -CAkey middle.key ${LEAF}`;
const named = (uri: string): string => `-addext subjectAltName=IP:127.0.0.1,URI:apex-kv://${uri}`;

const folder = folderOfAll();
const at = (name: string): string => join(folder, name);
const read = (name: string): string => readFileSync(at(name), 'utf8');

function openssl(line: string): void {
  execFileSync('openssl', line.split(' '), { cwd: folder, stdio: 'pipe' });
}

function make(name: string, days: number, more: string): void {
  const files = `-keyout ${name}.key -out ${name}.crt`;
  openssl(`req -x509 -nodes -subj /CN=${name} -days ${days} ${files} ${more}`);
}

function write(name: string, content: string | Buffer): string {
  writeFileSync(at(name), content);
  return name;
}

interface Case extends Partial<Holder> {
  readonly cert?: string;
  readonly key?: string;
  readonly ca?: string;
  readonly inDays?: number;
}

async function load(given: Case) {
  const { cert = 'chain.crt', key = 'ec.key', ca = 'root.crt', inDays = 0 } = given;
  const paths = { node: { cert: at(cert), key: at(key) }, public: null, ca: at(ca) };
  const holder = { node: 1, hasPeers: true, advertised: null, ...given };
  return checkedSet(await readFiles(paths), holder, new Date(Date.now() + inDays * DAY_MS));
}

describe.skipIf(spawnSync('openssl', ['version']).status !== 0)('files from openssl', () => {
  beforeAll(async () => {
    make('root', 20, P256);
    make('middle', 40, `${P256} -CA root.crt -CAkey root.key`);
    make('ec', 30, `${P256} ${BY_MIDDLE} ${named('prod/node/1')}`);
    make('rsa', 30, `-newkey rsa:2048 ${BY_MIDDLE} ${named('prod/node/*')}`);
    make('user', 30, `-newkey ed25519 ${BY_MIDDLE} ${named('prod/user/app')}`);
    make('web', 30, `${P256} ${LEAF} -addext subjectAltName=DNS:kv.example.com`);
    make(
      'half',
      30,
      `${P256} ${BY_MIDDLE} ${named('prod/node/1')} -addext extendedKeyUsage=serverAuth`,
    );
    make('weak', 30, `-newkey rsa:1024 ${BY_MIDDLE} ${named('prod/node/1')}`);
    openssl('ec -in ec.key -out sec1.key');
    openssl('rsa -in rsa.key -traditional -out pkcs1.key');
    openssl('pkey -in ec.key -aes256 -passout pass:secret -out locked8.key');
    openssl('rsa -in rsa.key -traditional -aes256 -passout pass:secret -out locked1.key');
    openssl('pkey -in ec.key -outform der -out key.der');
    openssl('x509 -in ec.crt -outform der -out cert.der');
    openssl('x509 -in ec.crt -text -out text.crt');
    openssl('ecparam -name prime256v1 -out parameters.pem');
    openssl('pkcs12 -export -in ec.crt -inkey ec.key -passout pass: -out all.p12');
    write('chain.crt', read('ec.crt') + read('middle.crt'));
    // An earlier root has signed the root and the intermediate too, for 5 days.
    make('old', 20, P256);
    for (const name of ['root', 'middle']) {
      const signed = `-CA old.crt -CAkey old.key -days 5 -out cross-${name}.crt`;
      openssl(`req -x509 -key ${name}.key -subj /CN=${name} ${signed}`);
    }
  });

  test.each<[string, (pem: string) => string | Buffer]>([
    ['CRLF', (pem) => pem.replaceAll('\n', '\r\n')],
    ['a BOM', (pem) => `\ufeff${pem}`],
    ['UTF-16', (pem) => Buffer.from(`\ufeff${pem}`, 'utf16le')],
    ['text around the blocks', (pem) => `Bag Attributes\n  name: é\n${pem}# end`],
    ['indentation', (pem) => pem.replace(/^/gm, '    ')],
    ['no line ends', (pem) => pem.replaceAll('\n', '')],
    ['escaped line ends', (pem) => JSON.stringify(pem)],
  ])('PEM with %s is the same', async (_, change) => {
    const names = ['chain.crt', 'ec.key', 'root.crt'] as const;
    const [cert, key, ca] = names.map((name) => write(`other-${name}`, change(read(name))));
    const [set, wanted] = [await load({ cert: cert!, key: key!, ca: ca! }), await load({})];
    expect([set.node.cert, set.node.key, set.ca]).toEqual([
      wanted.node.cert,
      wanted.node.key,
      wanted.ca,
    ]);
  });

  test.each<[string, () => Case]>([
    ['PKCS#8', () => ({})],
    ['SEC1', () => ({ key: 'sec1.key' })],
    [
      'SEC1 after parameters',
      () => ({ key: write('a', read('parameters.pem') + read('sec1.key')) }),
    ],
    ['PKCS#1', () => ({ cert: 'rsa.crt', key: 'pkcs1.key', ca: 'middle.crt' })],
    ['DER', () => ({ cert: 'cert.der', key: 'key.der', ca: 'middle.crt' })],
    ['the output of -text', () => ({ cert: 'text.crt', ca: 'middle.crt' })],
    [
      'a chain upside down',
      () => ({ cert: write('b', read('root.crt') + read('middle.crt') + read('ec.crt')) }),
    ],
    [
      'key and chain in one file',
      () => ({ cert: write('c', read('ec.key') + read('chain.crt')), key: 'c' }),
    ],
  ])('%s is accepted', async (_, given) => {
    const { cluster, node } = await load(given());
    expect(cluster).toBe('prod');
    expect(node.chain[0]!.ca).toBe(false);
  });

  test.each<[string, () => Case]>([
    ['locked8.key: the private key is encrypted', () => ({ key: 'locked8.key' })],
    ['locked1.key: the private key is encrypted', () => ({ key: 'locked1.key' })],
    ['rsa.key: the key does not belong to the certificate in', () => ({ key: 'rsa.key' })],
    ['chain.crt: the certificate "CN=ec" expired at', () => ({ inDays: 35 })],
    ['root.crt: the authority "CN=root" expired at', () => ({ inDays: 25 })],
    ['chain.crt: the certificate "CN=ec" is not valid before', () => ({ inDays: -1 })],
    [
      'chain.crt: the certificate names apex-kv://prod/node/1, but this is node 2',
      () => ({ node: 2 }),
    ],
    [
      'user.crt: the certificate names apex-kv://prod/user/app',
      () => ({ cert: 'user.crt', key: 'user.key' }),
    ],
    [
      'web.crt: the certificate names no apex-kv:// URI',
      () => ({ cert: 'web.crt', key: 'web.key' }),
    ],
    ['lacks the extended key usage clientAuth', () => ({ cert: 'half.crt', key: 'half.key' })],
    [
      'weak.crt: OpenSSL refuses the certificate: ee key too small',
      () => ({ cert: 'weak.crt', key: 'weak.key' }),
    ],
    ['ec.crt: its issuer "CN=middle" is not among the authorities', () => ({ cert: 'ec.crt' })],
    ['ec.key: it has no certificate, only PRIVATE KEY', () => ({ cert: 'ec.key' })],
    ['ec.crt: it has no private key, only CERTIFICATE', () => ({ key: 'ec.crt' })],
    [
      'all.p12: it has no certificate in PEM or DER format. If it is PKCS#12',
      () => ({ cert: 'all.p12' }),
    ],
    [
      'd: it is cut off',
      () => ({ ca: write('d', read('root.crt') + read('web.crt').slice(0, 99)) }),
    ],
    [
      'e: certificate 1 is damaged',
      () => ({ ca: write('e', read('root.crt').replace(/\nM.*/, '')) }),
    ],
    ['f: the file is empty', () => ({ ca: write('f', '') })],
    ['nowhere: there is no such file', () => ({ key: 'nowhere' })],
    ['it is not a regular file', () => ({ ca: '.' })],
  ])('%s', async (message, given) => {
    await expect(load(given())).rejects.toThrow(message);
  });

  test.each([
    ['ec middle cross-root', 'root'],
    ['ec cross-middle middle', 'root'],
    ['ec cross-middle', 'middle'],
  ])('%s needs no expired cross-signature if %s is trusted', async (names, trusted) => {
    const cert = write(
      'g',
      names.replace(/(\S+) ?/g, (_, name) => read(`${name}.crt`)),
    );
    const { node, warnings } = await load({ cert, ca: `${trusted}.crt`, inDays: 10 });
    expect([node.cert, warnings]).toEqual([read(trusted === 'root' ? 'chain.crt' : 'ec.crt'), []]);
  });

  test('a cross-signature limits the lifetime only where it is needed', async () => {
    const cert = write('h', read('chain.crt') + read('cross-root.crt'));
    const daysLeft = async (ca: string) =>
      Math.round(((await load({ cert, ca })).ends.node - Date.now()) / DAY_MS);
    expect([await daysLeft('root.crt'), await daysLeft('old.crt')]).toEqual([30, 5]);
    const late = { cert, ca: 'old.crt', inDays: 10 };
    await expect(load(late)).rejects.toThrow('h: the issuer "CN=root" expired at');
    const { warnings } = await load({ ...late, hasPeers: false });
    expect(warnings).toEqual([expect.stringMatching(/"CN=root" expired at .* is not sent/)]);
  });

  test.each([false, true])(
    'without a URI, only common names log users in (%s)',
    async (trustsCommonNames) => {
      const { warnings } = await load({
        cert: 'web.crt',
        key: 'web.key',
        hasPeers: false,
        trustsCommonNames,
      });
      expect(warnings.join().includes('no certificate can log a user in')).toBe(!trustsCommonNames);
    },
  );

  test('a lone node needs no URI, and is warned of a host that its certificate lacks', async () => {
    const lone = { cert: 'web.crt', key: 'web.key', hasPeers: false };
    const warnings = async (advertised: string) =>
      (await load({ ...lone, advertised })).warnings.join();
    expect(await warnings('kv.example.com')).not.toContain('not valid for');
    expect(await warnings('kv.example.org')).toContain('web.crt is not valid for kv.example.org');
  });

  describe.each(TLS_NETS)('on the $name net', ({ open }) => {
    test.each(['root.crt', 'middle.crt'])('chains connect when %s is trusted', async (trusted) => {
      const filesOf = (name: string) => ({
        cert: at(write(`${name}-chain.crt`, read(`${name}.crt`) + read('middle.crt'))),
        key: at(`${name}.key`),
        ca: at(write('trusted.crt', read(trusted))),
      });
      const all = [await open(ANY_PORTS), await open(ANY_PORTS)];
      const user = { ...filesOf('user'), ca: at('root.crt') };
      const [first, second] = [filesOf('ec'), filesOf('rsa')];
      const one = await openStation({ id: 1, mode: 'require', files: first, all });
      await openStation({ id: 2, mode: 'require', files: second, all });
      await until(() => one.tls.connections('peer', true) === 4);
      const caller = Caller.secure(one.ports.port, user);
      expect(await caller.echoes()).toBe(true);
      expect(one.events).toContainEqual(expect.objectContaining({ user: 'app' }));
      // After a reload, the chains of old and new connections are followed again.
      write('trusted.crt', read(trusted) + read('web.crt'));
      await one.tls.certificates.reload();
      expect(await caller.echoes()).toBe(true);
      expect(await Caller.secure(one.ports.port, user).echoes()).toBe(true);
      expect(one.log.lines.map(({ event }) => event)).not.toContain('tls.authority-gone');
    });
  });
});
