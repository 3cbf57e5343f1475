/**
 * `npm run bench -- secure`: what TLS and a restricted user cost in server CPU per request.
 *
 * Each case has a single node of its own on the native net. In each round they take the same load
 * in turns, in rotating order. A second plain node shows how much equal cases differ.
 */
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fillSharesOf, type Plan, sharesOf, WIRES, type Wire } from '../src/cli/bench/plan.ts';
import { type Access, ANONYMOUS } from '../src/client/access.ts';
import { openResp } from '../src/client/resp-login.ts';
import { textOf } from '../src/core/protocol/resp/client.ts';
import type { Addon } from '../src/runtime/native/addon.ts';
import { loadAddonWithTls } from '../src/runtime/native/load.ts';
import { TestAuthority, tlsFileFlags } from '../src/runtime/testing/certificates.ts';
import { type Operation, planFor, runOrThrow, type Shape } from './compare/contestant.ts';
import { HOST } from './ports.ts';
import { Servers } from './servers.ts';

/** The first is the baseline. */
export const CASES = ['plain', 'plain again', 'TLS', 'restricted user'] as const;
export type Case = (typeof CASES)[number];

const OPERATIONS: readonly Operation[] = ['put', 'get'];
const ADMIN_WITHIN_MS = 30_000;

export interface SecurePlan extends Shape {
  readonly operations: number;
  readonly rounds: number;
  readonly netThread: 'on' | 'off';
}

export interface SecureRow {
  readonly wire: Wire;
  readonly operation: Operation;
  /** Microseconds of server CPU per request, in each round. */
  readonly cpuUs: Readonly<Record<Case, number[]>>;
}

interface Subject {
  readonly name: Case;
  readonly servers: Servers;
  readonly access: Access;
}

/** Returns an error message if the native helper cannot run it. */
export async function runSecure(plan: SecurePlan): Promise<SecureRow[] | string> {
  const { addon, reason } = loadAddonWithTls();
  if (addon === null) return `this needs the native helper: ${reason}`;
  const folder = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
  const subjects: Subject[] = [];
  try {
    for (const [at, name] of CASES.entries()) {
      const subject = await start(name, join(folder, `${at}`), plan);
      subjects.push(subject);
      await addUser(subject);
      const filling = loadOf(subject, plan, { wire: 'client', operation: 'put' });
      await runOrThrow(addon, filling, fillSharesOf(filling));
    }
    const rows: SecureRow[] = [];
    for (const wire of WIRES) {
      for (const operation of OPERATIONS) {
        rows.push(await measure(addon, subjects, plan, { wire, operation }));
      }
    }
    return rows;
  } finally {
    for (const { servers } of subjects) await servers.stop();
    await rm(folder, { recursive: true });
  }
}

async function start(name: Case, walDirectory: string, plan: SecurePlan): Promise<Subject> {
  const serveFlags = ['--net', 'native', '--net-thread', plan.netThread];
  let access = ANONYMOUS;
  if (name === 'TLS') {
    const files = await (await TestAuthority.create(`${walDirectory}-tls`)).node(1);
    serveFlags.push('--tls', 'require', ...tlsFileFlags(files));
    const tls = { caFile: files.ca, certFile: null, keyFile: null, serverName: null };
    access = { tls, login: null };
  } else if (name === 'restricted user') {
    access = { tls: null, login: { user: 'bench', password: randomUUID() } };
  }
  const servers = await Servers.start({ nodes: 1, walDirectory, nodeFlags: [], serveFlags });
  return { name, servers, access };
}

/** The load's keys match only the last of its three prefixes. */
async function addUser({ servers, access: { login } }: Subject): Promise<void> {
  if (login === null || !('password' in login)) return;
  const rules = ['on', `>${login.password}`, '~cache:*', '~job:*', '~key:*', '+@all', '-@admin'];
  const admin = await openResp({ host: HOST, port: servers.ports[0]! }, ANONYMOUS, ADMIN_WITHIN_MS);
  const words = ['ACL', 'SETUSER', login.user, ...rules].map((word) => Buffer.from(word));
  const reply = await admin.call(...words).finally(() => admin.close());
  if (reply.kind === '-') throw new Error(`ACL SETUSER failed: ${textOf(reply)}`);
}

type Work = Pick<SecureRow, 'wire' | 'operation'>;

function loadOf({ servers, access }: Subject, plan: SecurePlan, { wire, operation }: Work): Plan {
  const mix = { get: 0, put: 0, del: 0, [operation]: 1 };
  const what = { mix, operations: plan.operations };
  return { ...planFor({ port: servers.ports[0]!, wire }, plan, what), access };
}

/** One more round comes first and does not count: it warms the compiler up. */
async function measure(
  addon: Addon,
  subjects: readonly Subject[],
  plan: SecurePlan,
  work: Work,
): Promise<SecureRow> {
  const cpuUs = Object.fromEntries(CASES.map((name) => [name, [] as number[]]));
  for (let round = 0; round <= plan.rounds; round++) {
    for (let turn = 0; turn < subjects.length; turn++) {
      const subject = subjects[(round + turn) % subjects.length]!;
      const load = loadOf(subject, plan, work);
      const before = subject.servers.cpuSeconds();
      await runOrThrow(addon, load, sharesOf(load));
      const seconds = subject.servers.cpuSeconds() - before;
      if (round > 0) cpuUs[subject.name]!.push((seconds * 1e6) / plan.operations);
    }
  }
  return { ...work, cpuUs: cpuUs as SecureRow['cpuUs'] };
}
