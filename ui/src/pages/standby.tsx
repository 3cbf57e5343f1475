/** Can I rely on this standby? A cluster that follows nothing has no such card. */

import { standbyTroubleOf } from '../../../src/operator/standby/view.ts';
import type { ClusterView } from '../../../src/operator/status/types.ts';
import { capital, duration } from '../format.ts';
import { Card } from '../parts/basics.tsx';

const TROUBLES = {
  IMPORTER_SILENT: 'Importer silent',
  SOURCE_SILENT: 'Source silent',
  SOURCE_DIVERGED: 'Source diverged',
  STANDBY_LAGS: 'Behind',
  STANDBY_UNFIT: 'Cannot take over',
};

export function Standby({ view: { standby } }: { view: ClusterView }) {
  if (!standby || standby.phase === 'sealed') return null;
  const { phase, source, lagMs, reportAgeMs } = standby;
  const trouble = standbyTroubleOf(standby);
  const [tone, text] = trouble
    ? ['warn', TROUBLES[trouble.code]]
    : [lagMs === null ? 'idle' : 'good', capital(phase)];
  return (
    <Card title="Standby" aside={<span class={`status ${tone}`}>{text}</span>}>
      <dl class="facts">
        <dt>Source</dt>
        <dd>{source?.replaceAll(',', ', ') ?? 'not reported'}</dd>
        <dt>Phase</dt>
        <dd>{phase}</dd>
        <dt>Lag</dt>
        <dd>{lagMs === null ? 'unknown' : duration(lagMs)}</dd>
        <dt>Last report</dt>
        <dd>{reportAgeMs === null ? 'none' : `${duration(reportAgeMs)} ago`}</dd>
      </dl>
      <p class="hint">
        This cluster has all of the source's writes that are older than the lag. Its importer
        reports every second, also while the source is idle.
      </p>
    </Card>
  );
}
