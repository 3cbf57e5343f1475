import type { ClusterView } from '../../src/runtime/api/types.ts';
import type { Sample } from './samples.ts';

/** What every page gets. */
export interface PageProps {
  readonly view: ClusterView;
  /** Oldest first. */
  readonly samples: readonly Sample[];
  readonly query: URLSearchParams;
}
