/**
 * /api/v1/history: this node's last 15 minutes, so that a chart does not start empty.
 *
 * 1. A timer reads the histograms that the node keeps anyway. A request costs nothing more.
 * 2. Times are ages, so the reader needs no clock in common with the node.
 * 3. It lives in memory, and a restart clears it.
 */
import type { Clock } from '../../runtime/clock.ts';
import type { Members } from '../http/members.ts';
import { latencyBetween } from '../status/histograms.ts';
import type { Latency } from '../status/types.ts';
import {
  type ClusterHistory,
  type Election,
  HISTORY_MS,
  type HistoryStep,
  type NodeHistory,
  STEP_MS,
} from './types.ts';

export const ELECTIONS_MAX = 100;
/** Older steps omit the stages, which are most of their size. */
const STAGES_MS = 60_000;

interface Reading {
  readonly at: number;
  readonly latency: Latency;
}

export class History {
  readonly #node: number;
  readonly #clock: Clock;
  readonly #read: () => Latency;
  readonly #readings: Reading[] = [];
  readonly #elections: (Omit<Election, 'ageMs'> & { readonly at: number })[] = [];
  #cancel: () => void = () => {};

  constructor(node: number, clock: Clock, read: () => Latency) {
    this.#node = node;
    this.#clock = clock;
    this.#read = read;
    this.#record(clock.now());
  }

  elected(election: Omit<Election, 'ageMs'>): void {
    this.#elections.push({ ...election, at: this.#clock.now() });
    if (this.#elections.length > ELECTIONS_MAX) this.#elections.shift();
  }

  /** The last step ends now, so it may be shorter than the others. */
  recent(): NodeHistory {
    const now = this.#clock.now();
    const readings = [...this.#readings, { at: now, latency: this.#read() }];
    const steps = readings.slice(1).map(({ at, latency }, index): HistoryStep => {
      const before = readings[index]!;
      const ageMs = Math.round(now - at);
      const change = latencyBetween(before.latency, latency);
      const kept = ageMs < STAGES_MS ? change : { ...change, stages: {} };
      return { ageMs, spanMs: Math.round(at - before.at), latency: kept };
    });
    const elections = this.#elections.map(({ at, ...election }) => {
      return { ageMs: Math.round(now - at), ...election };
    });
    return {
      node: this.#node,
      steps: steps.filter(({ ageMs, spanMs }) => ageMs < HISTORY_MS && spanMs > 0),
      elections: elections.filter(({ ageMs }) => ageMs < HISTORY_MS),
    };
  }

  close(): void {
    this.#cancel();
  }

  /** A late timer does not delay the following ones. */
  #record(dueAt: number): void {
    const at = this.#clock.now();
    this.#readings.push({ at, latency: this.#read() });
    if (this.#readings.length > HISTORY_MS / STEP_MS + 1) this.#readings.shift();
    const nextAt = dueAt + STEP_MS * Math.max(1, Math.ceil((at - dueAt) / STEP_MS));
    this.#cancel = this.#clock.after(nextAt - at, () => this.#record(nextAt));
  }
}

/** A node that does not answer, or whose version keeps no history, is left out. */
export async function clusterHistory(own: NodeHistory, members: Members): Promise<ClusterHistory> {
  const asking = members.all.map(async (member) => {
    if (member.node === own.node) return [own];
    const answer = (await members.get(member, '/api/v1/history')) as NodeHistory | null;
    return answer?.node === member.node ? [answer] : [];
  });
  return { nodes: (await Promise.all(asking)).flat() };
}
