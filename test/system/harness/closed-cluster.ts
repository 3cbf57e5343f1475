/** A cluster that requires TLS and a login from its start. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { Cluster, type ClusterPlan, until } from './cluster.ts';
import type { Program } from './node-process.ts';
import { PATIENCE_MS } from './redis-server.ts';

export const ADMIN_PASSWORD = 'the password of admin';
export const ADMIN = { user: 'admin', password: ADMIN_PASSWORD };

export function bootClosed(
  plan: ClusterPlan,
  isProxied = false,
  programs: readonly Program[] = [],
): Promise<Cluster> {
  const file = join(plan.folder, 'admin.password');
  mkdirSync(plan.folder, { recursive: true });
  writeFileSync(file, ADMIN_PASSWORD);
  const env = { ...process.env, ...plan.env, APEX_ADMIN_PASSWORD_FILE: file };
  return Cluster.boot({ ...plan, env, tls: 'require' }, isProxied, programs);
}

/** Repeats a command at node `id` until its reply matches. Returns the reply's text. */
export async function asAdmin(
  cluster: Cluster,
  id: number,
  words: readonly string[],
  wanted: RegExp,
): Promise<string> {
  const options = { timeoutMs: PATIENCE_MS, tls: { ca: readFileSync(cluster.authority.ca) } };
  const commands = [['AUTH', 'admin', ADMIN_PASSWORD], words.map((word) => Buffer.from(word))];
  let text = '';
  await until(`${words[0]} at node ${id} answers ${wanted}`, PATIENCE_MS, async () => {
    const connection = new RespConnection(cluster.address(id), options);
    const [, reply] = await connection.pipeline(commands).finally(() => connection.close());
    text = textOf(reply!) ?? reply!.items.map(textOf).join('\n');
    return wanted.test(text);
  });
  return text;
}

/** Only node `id` sees the password. */
export const setUser = (cluster: Cluster, id: number, ...rules: string[]): Promise<string> =>
  asAdmin(cluster, id, ['ACL', 'SETUSER', ...rules], /^OK$/);
