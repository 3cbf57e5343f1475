/** The load of each group over the last seconds. */
import { useMemo, useRef } from 'preact/hooks';
import type { ClusterView } from '../../../src/operator/status/types.ts';
import { READS, rate, WRITES } from '../samples.ts';
import { lastOf, type Timeline } from '../timeline.ts';
import { type Load, loadsOf, type Reading } from './rates.ts';

export const LOAD_SPAN_MS = 5000;

export function useLoads(view: ClusterView, { samples }: Timeline): ReadonlyMap<number, Load> {
  const readings = useRef<Reading[]>([]);
  return useMemo(() => {
    if (view.settings?.groups === 1) {
      const last = lastOf(samples, LOAD_SPAN_MS);
      return new Map([[0, { reads: rate(last, READS), writes: rate(last, WRITES) }]]);
    }
    const atMs = performance.now();
    const recent = readings.current.filter((reading) => atMs - reading.atMs <= LOAD_SPAN_MS);
    readings.current = [...recent, { atMs, groups: view.placement?.groups ?? [] }];
    return loadsOf(readings.current);
  }, [view]);
}
