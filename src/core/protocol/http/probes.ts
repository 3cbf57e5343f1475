/**
 * etcd's HTTP probes: `/health`, `/livez` and `/readyz`, with their queries and their single checks.
 * The node reports facts (node/etcd/health.ts), and this file words them as etcd's `etcdhttp` does.
 *
 * A node that answers is alive, also while it loads its state. A restart would only make it begin
 * again. So `/livez` and `/health?serializable=true` do not ask for a local read, and `/readyz` does.
 * A restart frees no space either, so refused writes do not fail them.
 */
import { jsonString } from '../grpc/json-writer.ts';
import type { Message } from '../grpc/messages.ts';
import { PROBE } from '../grpc/methods.ts';
import { decodeMessage, encodeMessage } from '../grpc/objects.ts';
import type { Response } from './responses.ts';

type Facts = Message<'ProbeResponse'>;

/** Each check returns why it fails, or an empty text. */
const CHECKS = {
  health: {
    NOSPACE: ({ isFull }) => (isFull ? 'ALARM NOSPACE' : ''),
    refusals: ({ hasSpaceAlarm }) => (hasSpaceAlarm ? 'ALARM NOSPACE' : ''),
    leader: ({ lacksLeader }) => (lacksLeader ? 'RAFT NO LEADER' : ''),
    linearizable_read: ({ readError }) => readError && `RANGE ERROR:${readError}`,
  },
  livez: { serializable_read: () => '' },
  readyz: {
    data_corruption: ({ isCorrupt }) => (isCorrupt ? 'alarm activated: CORRUPT' : ''),
    serializable_read: ({ localError }) => localError,
    linearizable_read: ({ readError }) => readError,
    non_learner: ({ isLearner }) => (isLearner ? 'not supported for learner' : ''),
  },
} satisfies Record<string, Record<string, (facts: Facts) => string>>;

export interface Probe {
  readonly kind: keyof typeof CHECKS;
  /** The names of the checks that it asks for. */
  readonly names: readonly string[];
  readonly isVerbose: boolean;
}

/** Null: the path is that of no probe. */
export function probeOf(path: string, query: string): Probe | null {
  const pairs = query.split('&');
  const isIncluded = (name: string): boolean => !pairs.includes(`exclude=${name}`);
  const isVerbose = pairs.some((pair) => /^verbose(=|$)/.test(pair));
  if (path === '/health') {
    const isLocal = pairs.includes('serializable=true');
    const ofSpace = isIncluded('NOSPACE') ? ['NOSPACE', ...(isLocal ? [] : ['refusals'])] : [];
    const ofCluster = isLocal ? [] : ['leader', 'linearizable_read'];
    return { kind: 'health', names: [...ofSpace, ...ofCluster], isVerbose };
  }
  const [, kind, only] = /^\/(\w+)(?:\/(\w+))?$/.exec(path) ?? [];
  if (kind !== 'livez' && kind !== 'readyz') return null;
  const names = Object.keys(CHECKS[kind]);
  if (only === undefined) return { kind, names: names.filter(isIncluded), isVerbose };
  return names.includes(only) ? { kind, names: [only], isVerbose } : null;
}

/** Returns the call that gets the probe's facts, or its response if it needs none. */
export function routeProbe(probe: Probe) {
  if (probe.kind === 'livez') return probeResponse(probe, new Uint8Array(0));
  const request = encodeMessage('ProbeRequest', {
    wantsRead: probe.names.includes('linearizable_read'),
    needsLeader: probe.names.includes('leader'),
  });
  return { method: PROBE, messages: [request], form: probe };
}

export function probeResponse({ kind, names, isVerbose }: Probe, message: Uint8Array): Response {
  const facts = decodeMessage('ProbeResponse', message)!;
  const checks: Record<string, (facts: Facts) => string> = CHECKS[kind];
  const reasons = names.map((name) => checks[name]!(facts));
  const reason = reasons.find((each) => each !== '') ?? '';
  const status = reason === '' ? 200 : 503;
  if (kind === 'health') {
    const body = `{"health":"${reason === ''}","reason":${jsonString(reason)}}`;
    return { status, type: 'json', body };
  }
  const lines = names
    .map((name, at) =>
      reasons[at] === '' ? `[+]${name} ok\n` : `[-]${name} failed: ${reasons[at]}\n`,
    )
    .join('');
  const body = reason === '' ? `${isVerbose ? lines : ''}ok\n` : `${lines}\n`;
  return { status, type: 'text', body };
}
