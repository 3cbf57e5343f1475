/** The cluster's health in two sentences. */
import type { ClusterView } from '../../src/operator/status/types.ts';
import { plural } from './format.ts';

export type Tone = 'good' | 'warn' | 'bad';

export interface Verdict {
  readonly tone: Tone;
  readonly word: string;
  readonly text: string;
}

export function verdictOf({ nodes, groups, problems, placement, settings }: ClusterView): Verdict {
  // A node that is connected but gives no status still votes.
  const working = nodes.filter(({ state, figures }) => figures?.ready ?? state === 'silent');
  const isWorking = (id: number | null): boolean => working.some(({ node }) => node === id);
  const [first] = groups;
  if (first === undefined || !isWorking(first.leader)) {
    const text = 'There is no working leader. Reads and writes wait or fail until one is elected.';
    return { tone: 'bad', word: 'Unavailable', text };
  }
  const count = settings?.groups ?? 1;
  const lost = count === 1 ? 0 : (placement?.groups.filter((it) => !it.isAvailable).length ?? 0);
  if (lost > 0) {
    const text = `${lost} of ${count} groups ${lost === 1 ? 'has' : 'have'} no leader. Requests for their keys fail, and the others are served.`;
    return { tone: 'bad', word: 'Partly unavailable', text };
  }
  const spare = Math.min(
    ...groups.map(({ voters }) => voters.filter(isWorking).length - majorityOf(voters.length)),
  );
  const lead =
    count === 1
      ? `Node ${first.leader} leads term ${first.term}.`
      : `${count} groups share the keys.`;
  const margin =
    spare > 0
      ? `The cluster can lose ${plural(spare, 'node')} and keep serving.`
      : `If a node fails now, ${count === 1 ? 'the cluster stops' : 'groups may stop'} serving.`;
  const text = `${lead} ${margin}`;
  if (working.length < nodes.length) return { tone: 'warn', word: 'Degraded', text };
  if (problems.length > 0) return { tone: 'warn', word: 'Serving, with warnings', text };
  return { tone: 'good', word: 'Healthy', text };
}

export const majorityOf = (voters: number): number => Math.floor(voters / 2) + 1;
