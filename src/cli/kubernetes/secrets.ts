/**
 * Creates the secrets that a release lacks. Helm does not own them, so they outlive it as the volumes
 * do. No password and no authority is ever replaced.
 */
import { createPrivateKey, randomBytes } from 'node:crypto';
import { CommandError } from '../../client/access.ts';
import { hostsOf, issue, newAuthority } from '../../runtime/tls/authority.ts';
import { keyPem } from '../../runtime/tls/pem.ts';
import { note } from '../../terminal/output.ts';
import { idsOf } from './plan.ts';
import { type Secret, valueIn, type Workload } from './workload.ts';

/** Nothing runs between two upgrades that could renew a certificate. */
const DAYS = 3650;
const CLUSTER = 'apex';

const newPassword = (): string => randomBytes(24).toString('base64url');
const refusal = (detail: string): CommandError => new CommandError('ROLLOUT_REFUSED', detail);

export async function ensureSecrets(workload: Workload): Promise<void> {
  const { tls, admin, users } = workload.plan;
  if (admin.isGenerated) await ensureAdmin(workload);
  await demandKeys(workload, admin.secret, [admin.key]);
  if (tls.source === 'generated') await ensureCertificate(workload);
  if (tls.source !== 'cert-manager') {
    await demandKeys(workload, tls.secret, ['tls.crt', 'tls.key', 'ca.crt']);
  }
  for (const { name, secret } of users) {
    if ((await workload.secret(secret)) === null) {
      await create(workload, secret, { username: name, password: newPassword() });
    }
    await demandKeys(workload, secret, ['username', 'password']);
  }
}

async function demandKeys(workload: Workload, name: string, keys: readonly string[]) {
  const secret = await workload.secret(name);
  const missing = keys.filter((key) => valueIn(secret, key) === '').join(', ');
  if (secret === null) throw refusal(`the secret ${name} is missing. Create it with ${missing}`);
  if (missing !== '') throw refusal(`the secret ${name} lacks ${missing}`);
}

/** If another Job was faster, its secret stays. */
async function create(workload: Workload, name: string, stringData: Record<string, string>) {
  const metadata = { name, labels: { 'app.kubernetes.io/part-of': workload.plan.name } };
  const isNew = await workload.api.change('POST', 'secrets', { metadata, stringData });
  if (isNew) note(`created the secret ${name}`);
}

async function ensureAdmin(workload: Workload): Promise<void> {
  const { secret, key } = workload.plan.admin;
  if ((await workload.secret(secret)) !== null) return;
  for (const id of idsOf(workload.plan)) {
    const claim = await workload.claim(id);
    if (claim === null) continue;
    throw refusal(
      `the secret ${secret} is missing, and a new password would not log in to the cluster on ` +
        `${claim.metadata.name}. Create the secret with the admin's password in the key ${key}`,
    );
  }
  await create(workload, secret, { [key]: newPassword() });
}

/** A certificate that is missing, or lacks a name, is issued by the same authority as before. */
async function ensureCertificate(workload: Workload): Promise<void> {
  const { secret: name, hosts } = workload.plan.tls;
  const old = await workload.secret(name);
  const oldCert = valueIn(old, 'tls.crt');
  const oldHosts = oldCert === '' ? [] : hostsOf(oldCert);
  if (hosts.every((host) => oldHosts.includes(host))) return;
  const authority = await ensureAuthority(workload, old);
  const { cert, key } = await issue(authority, { kind: 'node', node: '*', hosts }, DAYS);
  const trusted = valueIn(old, 'ca.crt') || authority.cert;
  const stringData = { 'tls.crt': cert, 'tls.key': key, 'ca.crt': trusted };
  if (old === null) return await create(workload, name, stringData);
  if (!trusted.includes(authority.cert.trim())) {
    throw refusal(`the secret ${name} is from another authority. Name it in tls.existingSecret`);
  }
  const isStored = await workload.api.change('PUT', `secrets/${name}`, { ...old, stringData });
  if (!isStored) throw refusal(`someone else has just changed the secret ${name}`);
  note(`issued the certificate in ${name} for the new names`);
}

async function ensureAuthority(workload: Workload, certificate: Secret | null) {
  const name = `${workload.plan.name}-authority`;
  if ((await workload.secret(name)) === null) {
    if (certificate !== null || (await workload.pods()).some(({ isRunning }) => isRunning)) {
      throw refusal(
        `the secret ${name} is missing, and the nodes would not trust a new authority. ` +
          'Restore it, or name their certificate in tls.existingSecret',
      );
    }
    const { cert, key } = await newAuthority(CLUSTER, DAYS);
    await create(workload, name, { 'ca.crt': cert, 'ca.key': keyPem(key) });
  }
  await demandKeys(workload, name, ['ca.crt', 'ca.key']);
  const secret = await workload.secret(name);
  const key = createPrivateKey(valueIn(secret, 'ca.key'));
  return { cluster: CLUSTER, cert: valueIn(secret, 'ca.crt'), key };
}
