import type { ClusterView } from '../../src/operator/status/types.ts';
import type { Timeline } from './timeline.ts';

/** What every page gets. */
export interface PageProps {
  readonly view: ClusterView;
  readonly timeline: Timeline;
  readonly query: URLSearchParams;
}
