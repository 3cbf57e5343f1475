/** `kv tls revoke`, `unrevoke` and `revoked`, through the CERTIFICATE commands. */
import type { X509Certificate } from 'node:crypto';
import type { Command } from 'commander';
import { EXIT } from '../../base/exit.ts';
import { AccessError } from '../../client/access.ts';
import { isKeyDigest, LABEL_BYTES_MAX, type Revocation } from '../../core/access/revoked-keys.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { identitiesOf, keyDigestOf } from '../../runtime/tls/identity.ts';
import { BadFile, certificatesIn, readTlsFile } from '../../runtime/tls/pem.ts';
import {
  column,
  exitOnClosedStdout,
  formOf,
  type OutputForm,
  textIn,
} from '../../terminal/output.ts';
import { accessOf, type ClusterFlags, nodesOption, withAccess } from '../options/access-flags.ts';
import { outputOption, timeoutOption } from '../options/arguments.ts';
import { AdminConnections, type Subject } from '../user/cluster.ts';

const TIMEOUT_MS = 10_000;
const NO_LABEL = '-';
const TARGET = "the certificate's file, or its key digest";
const COLUMNS = [column('KEY DIGEST'), column('HOLDER')];
const REVOCATIONS: Subject = {
  field: 'apex_revocations_revision',
  listing: 'kv tls revoked',
};

interface Flags extends ClusterFlags {
  readonly force?: true;
  readonly output?: OutputForm;
}

export function registerRevoking(tls: Command): void {
  const command = (name: string): Command =>
    withAccess(tls.command(name).addOption(nodesOption()).addOption(timeoutOption(TIMEOUT_MS)));
  command('revoke')
    .description('make the cluster refuse a certificate, and close its connections')
    .argument('<certificate>', TARGET)
    .option('--force', 'even if a member uses it, as long as a majority remains')
    .action(revoke);
  command('unrevoke')
    .description('take a revocation back')
    .argument('<certificate>', TARGET)
    .action(unrevoke);
  command('revoked')
    .description('show the revoked certificates')
    .addOption(outputOption())
    .action(list);
}

async function revoke(target: string, flags: Flags): Promise<void> {
  const { digest, label } = await revocationOf(target);
  const access = await accessOf(flags);
  const own = access.tls?.certFile ? await certificatesAt(access.tls.certFile) : [];
  if (own.map(keyDigestOf).includes(digest)) {
    const advice = 'log in with another one or with a password';
    throw new AccessError('BAD_FLAG', `this command uses that certificate itself; ${advice}`);
  }
  using admin = await AdminConnections.open(flags.nodes, access, flags.timeout, REVOCATIONS);
  if ((await revokedAt(admin)).some((it) => it.digest === digest)) {
    process.stdout.write(`the key ${digest} is revoked already\n`);
    return;
  }
  const words = ['REVOKE', digest, label, ...(flags.force ? ['FORCE'] : [])];
  const holder = label === NO_LABEL ? '' : ` of ${label}`;
  await change(admin, words, `revoked the key ${digest}${holder}`);
  for (const node of await admin.unprotected()) {
    process.stderr.write(`note: peers of ${node} need no certificate; use --tls require\n`);
  }
}

async function unrevoke(target: string, flags: Flags): Promise<void> {
  const { digest } = await revocationOf(target);
  const access = await accessOf(flags);
  using admin = await AdminConnections.open(flags.nodes, access, flags.timeout, REVOCATIONS);
  if ((await revokedAt(admin)).every((it) => it.digest !== digest)) {
    throw new AccessError('BAD_FLAG', `the key ${digest} is not revoked; see kv tls revoked`);
  }
  await change(admin, ['UNREVOKE', digest], `the key ${digest} is no longer revoked`);
}

async function list(flags: Flags): Promise<void> {
  const access = await accessOf(flags);
  using admin = await AdminConnections.open(flags.nodes, access, flags.timeout, REVOCATIONS);
  const items = await revokedAt(admin);
  const rows = items.map(({ digest, label }) => [digest, label]);
  exitOnClosedStdout();
  process.stdout.write(textIn(formOf(flags.output), { columns: COLUMNS, rows, items }));
}

async function revokedAt(admin: AdminConnections): Promise<Revocation[]> {
  const reply = await admin.call(['CERTIFICATE', 'REVOKED'], { isRepeatable: true });
  const pairs = reply.items.map(({ items }) => items.map((item) => textOf(item)));
  return pairs.map(([digest, label]) => ({ digest: digest!, label: label! }));
}

async function change(
  admin: AdminConnections,
  words: readonly string[],
  done: string,
): Promise<void> {
  const late = await admin.change(['CERTIFICATE', ...words]);
  process.stdout.write(`${done}\n`);
  for (const node of admin.missing) process.stderr.write(`note: could not ask ${node}\n`);
  for (const node of late) process.stderr.write(`${node} has not applied the change yet\n`);
  if (late.length > 0) process.exitCode = EXIT.CLUSTER_UNHEALTHY;
}

/** A file may also hold the certificate's issuers, in any order. */
async function revocationOf(target: string): Promise<Revocation> {
  if (isKeyDigest(target.toLowerCase())) return { digest: target.toLowerCase(), label: NO_LABEL };
  const [leaf, another] = (await certificatesAt(target)).filter(({ ca }) => !ca);
  if (leaf && !another) return { digest: keyDigestOf(leaf), label: labelOf(leaf) };
  const cause = leaf
    ? 'it has the certificates of several holders; give a file with one'
    : "it has only authorities; to end the trust in one, take it out of the nodes' --tls-ca";
  throw new AccessError('BAD_CERTIFICATE', `${target}: ${cause}`);
}

async function certificatesAt(path: string): Promise<X509Certificate[]> {
  try {
    return certificatesIn(await readTlsFile(path));
  } catch (error) {
    throw error instanceof BadFile ? new AccessError('BAD_CERTIFICATE', error.message) : error;
  }
}

function labelOf(certificate: X509Certificate): string {
  const names = identitiesOf(certificate).map((it) =>
    it.kind === 'node' ? `node/${it.node}` : `user/${it.user}`,
  );
  const text = names.join() || certificate.subject?.replaceAll('\n', ',') || NO_LABEL;
  return text.replace(/[^!-~]/g, '_').slice(0, LABEL_BYTES_MAX);
}
