/** The metrics of a standby. All are 0 in a cluster that takes writes. */

import type { Replicas } from '../../runtime/node-facts.ts';
import { standbyOf } from '../standby/own-view.ts';
import { isImporterUp, STANDBY_PHASES, type StandbyView } from '../standby/view.ts';
import { each, type Series } from './series.ts';

export function registerStandbyMetrics({ gauge }: Series, node: Replicas): void {
  const ofStandby = (read: (view: StandbyView) => number | boolean) => () => {
    const view = standbyOf(node);
    return view !== null && view.phase !== 'sealed' && read(view);
  };
  const isStandby = ofStandby(() => true);
  gauge(
    'apex_standby',
    'Whether the cluster is a standby, which copies the writes of a source.',
    () => [{ labels: { source: standbyOf(node)?.source ?? '' }, value: isStandby() }],
  );
  gauge(
    'apex_standby_phase',
    "The cluster's phase in a move or as a standby (copying, following or sealed): 1 for the current phase, else 0.",
    () => {
      const view = standbyOf(node);
      return each('phase', STANDBY_PHASES, (phase) => phase === view?.phase);
    },
  );
  gauge(
    'apex_standby_importer_up',
    "Whether a standby's importer has reported in the last 10 s.",
    ofStandby(isImporterUp),
  );
  gauge(
    'apex_standby_source_up',
    "Whether a standby's importer runs, and the source answers the importer.",
    ofStandby((view) => isImporterUp(view) && view.isSourceUp),
  );
  gauge(
    'apex_standby_diverged',
    "Whether a standby's source has gone back to an earlier state, so that the standby no longer follows it.",
    ofStandby(({ hasDiverged }) => hasDiverged),
  );
  gauge(
    'apex_standby_lag_seconds',
    "How far the standby may be behind: it has all of its source's writes that are older. +Inf if that is not known.",
    ofStandby(({ lagMs }) => (lagMs ?? Number.POSITIVE_INFINITY) / 1000),
  );
}
