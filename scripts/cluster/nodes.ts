/**
 * The nodes of the development cluster, and queries to their HTTP endpoints. APEX_DEV_PORT sets the
 * first port, as for scripts/dev-run.sh, and APEX_DEV_NODES their number.
 */

export interface NodeAddress {
  readonly id: number;
  readonly port: number;
  readonly httpPort: number;
}

const HTTP_PORT_OFFSET = 2000;
const ANSWER_WITHIN_MS = 1000;
const { APEX_DEV_PORT, APEX_DEV_NODES } = process.env;
const FIRST_PORT = Number(APEX_DEV_PORT || 7001);

const COUNT = APEX_DEV_NODES || '3';
if (!/^[1-9]$/.test(COUNT)) {
  console.error('APEX_DEV_NODES is a number from 1 to 9');
  process.exit(2);
}

const IDS = Array.from({ length: Number(COUNT) }, (_, at) => at + 1);

export const nodes: readonly NodeAddress[] = IDS.map((id) => ({
  id,
  port: FIRST_PORT + id - 1,
  httpPort: FIRST_PORT + id - 1 + HTTP_PORT_OFFSET,
}));

/** The other nodes in the form of the flag: `127.0.0.1:7002:2,127.0.0.1:7003:3`. */
export function peersOf(node: NodeAddress): string {
  return nodes
    .filter((other) => other.id !== node.id)
    .map((other) => `127.0.0.1:${other.port}:${other.id}`)
    .join(',');
}

export async function isReady(node: NodeAddress): Promise<boolean> {
  return (await ask(node, '/readyz')) !== null;
}

/** `leader`, with several groups how many it holds, or else nothing. */
export async function roleOf(node: NodeAddress): Promise<string> {
  const metrics = (await ask(node, '/metrics')) ?? '';
  const held = /^apex_groups_held (\d+)$/m.exec(metrics)?.[1];
  if (held && !/^apex_groups 1$/m.test(metrics)) return `${held} group${held === '1' ? '' : 's'}`;
  return /^apex_raft_role\{.*role="leader".*\} 1$/m.test(metrics) ? 'leader' : '';
}

/** The body of a successful response; null on an error or timeout, as while a node boots. */
async function ask(node: NodeAddress, path: string): Promise<string | null> {
  try {
    const url = `http://127.0.0.1:${node.httpPort}${path}`;
    const answer = await fetch(url, { signal: AbortSignal.timeout(ANSWER_WITHIN_MS) });
    return answer.ok ? await answer.text() : null;
  } catch {
    return null;
  }
}
