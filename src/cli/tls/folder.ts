/** The work of `kv tls`. Only their owner can read the keys, and no authority is ever replaced. */
import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { EXIT } from '../../base/exit.ts';
import {
  type Authority,
  hostsOf,
  type Issued,
  issue,
  newAuthority,
  type Subject,
} from '../../runtime/tls/authority.ts';
import { CLUSTER_NAME } from '../../runtime/tls/identity.ts';
import { BadFile, certificatesIn, keyIn, keyPem, readTlsFile } from '../../runtime/tls/pem.ts';
import { shellWord } from '../../terminal/quoting.ts';

/** Tools on the node's own machine connect to these. */
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

export interface ListedNode {
  readonly node: number;
  readonly host: string;
}

export interface InitFlags {
  readonly dir: string;
  readonly days: number;
  readonly caDays: number;
  readonly name: string;
  readonly nodes: readonly ListedNode[];
}

export interface IssueFlags {
  readonly dir: string;
  readonly days: number;
  readonly out?: string;
  readonly force?: true;
}

export function init({ dir, days, caDays, name, nodes }: InitFlags): Promise<void> {
  return reporting(async () => {
    const subjects = nodes.map(
      ({ node, host }): Subject => ({ kind: 'node', node, hosts: [host] }),
    );
    for (const file of ['ca', ...subjects.map(fileNameOf)]) {
      demandNew(join(dir, file), 'Use `kv tls issue`, or another --dir for a new authority');
    }
    const authority = await newAuthority(name, caDays);
    write(join(dir, 'ca'), { cert: authority.cert, key: keyPem(authority.key) });
    for (const subject of subjects) await issueInto(dir, authority, subject, days);
    const id = nodes[0]!.node;
    const base = join(dir, `node-${id}`);
    const [cert, key, ca] = [`${base}.crt`, `${base}.key`, join(dir, 'ca.crt')].map(shellWord);
    const files = `--tls-cert ${cert} --tls-key ${key} --tls-ca ${ca}`;
    console.log(`\nStart node ${id} with: --tls require ${files}`);
    console.log(`Clients need only ca.crt. Keep ca.key off the nodes: it makes certificates.`);
  });
}

export function issueOne(subject: Subject, flags: IssueFlags): Promise<void> {
  return reporting(async () => {
    const { dir, days, out = dir, force } = flags;
    const authority = await readAuthority(dir);
    if (!force) demandNew(join(out, fileNameOf(subject)), 'Add --force to replace it');
    if (subject.kind === 'user') return void (await issueInto(out, authority, subject, days));
    const name = `${fileNameOf(subject)}.crt`;
    const old = [out, dir].map((folder) => join(folder, name)).find((path) => existsSync(path));
    const had = old === undefined ? [] : await hostsIn(old, subject.hosts.length === 0);
    const hosts = subject.hosts.length > 0 ? subject.hosts : had;
    if (subject.kind === 'server' && hosts.length === 0) {
      throw new BadFile({ path: join(out, name) }, 'it would have no name. Give them with --host');
    }
    const made = await issueInto(out, authority, { ...subject, hosts }, days);
    const lost = had.filter((host) => !hostsOf(made).includes(host));
    if (lost.length > 0) process.stderr.write(`note: --host leaves out ${lost.join(', ')}\n`);
  });
}

/** The names of an earlier certificate. A damaged one stops only a renewal that needs them. */
async function hostsIn(path: string, areNeeded: boolean): Promise<string[]> {
  try {
    return hostsOf(certificatesIn(await readTlsFile(path))[0]!.toString());
  } catch (error) {
    if (!(error instanceof BadFile)) throw error;
    if (!areNeeded) return [];
    throw new BadFile({ path }, 'cannot read the names to keep. Give them with --host');
  }
}

async function issueInto(folder: string, authority: Authority, subject: Subject, days: number) {
  const whole =
    subject.kind === 'node' ? { ...subject, hosts: [...subject.hosts, ...LOOPBACK] } : subject;
  const issued = await issue(authority, whole, days);
  write(join(folder, fileNameOf(subject)), issued);
  return issued.cert;
}

function fileNameOf(subject: Subject): string {
  if (subject.kind === 'user') return `user-${encodeURIComponent(subject.user)}`;
  return subject.kind === 'node' && subject.node !== '*' ? `node-${subject.node}` : subject.kind;
}

/** ca.crt may be a bundle, during a change of authority. The key decides. */
async function readAuthority(dir: string): Promise<Authority> {
  const path = join(dir, 'ca.crt');
  if (!existsSync(path)) {
    throw new BadFile({ path }, 'there is no such file. Run `kv tls init`, or correct --dir');
  }
  const keyFile = await readTlsFile(join(dir, 'ca.key'));
  const key = keyIn(keyFile);
  const own = certificatesIn(await readTlsFile(path)).find((one) => one.checkPrivateKey(key));
  if (own === undefined) throw new BadFile(keyFile, `the key does not belong to ${path}`);
  const cluster = /^O=(.+)\nCN=APEX-KV authority /.exec(own.subject)?.[1] ?? '';
  if (!CLUSTER_NAME.test(cluster) || key.asymmetricKeyDetails?.namedCurve !== 'prime256v1') {
    throw new BadFile({ path }, '`kv tls init` did not make it. Issue with the tool that did');
  }
  if (own.validToDate < new Date()) {
    throw new BadFile({ path }, `the authority expired at ${own.validToDate.toISOString()}`);
  }
  return { cluster, cert: own.toString(), key };
}

function demandNew(base: string, remedy: string): void {
  const path = [`${base}.crt`, `${base}.key`].find((one) => existsSync(one));
  if (path !== undefined) throw new BadFile({ path }, `the file exists. ${remedy}`);
}

function write(base: string, { cert, key }: Issued): void {
  // A revocation needs the old certificate.
  if (existsSync(`${base}.crt`))
    replace(`${base}.crt.old`, readFileSync(`${base}.crt`, 'utf8'), 0o644);
  replace(`${base}.key`, key, 0o600);
  replace(`${base}.crt`, cert, 0o644);
  const { validToDate, subjectAltName = 'the authority' } = new X509Certificate(cert);
  const until = validToDate.toISOString().slice(0, 10);
  console.log(`${base}.crt and .key, valid until ${until}: ${subjectAltName}`);
}

/** A running node never reads half a file. */
function replace(path: string, text: string, mode: number): void {
  const temporary = `${path}.${process.pid}.new`;
  try {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(temporary, text, { mode, flag: 'wx', flush: true });
    renameSync(temporary, path);
  } catch (error) {
    throw new BadFile({ path }, `cannot write it (${(error as NodeJS.ErrnoException).code})`);
  }
}

const ignore = (): void => {};

async function reporting(work: () => Promise<void>): Promise<void> {
  // A reader such as `head` must not leave the folder half made.
  process.stdout.off('error', ignore).on('error', ignore);
  try {
    await work();
  } catch (error) {
    if (!(error instanceof BadFile)) throw error;
    process.stderr.write(`BAD_CERTIFICATE ${error.message}\n`);
    process.exitCode = EXIT.USAGE;
  }
}
