/** What `import … from 'apex-kv/testing'` gives (docs/develop/testing.md). */
export {
  type Duration,
  type RepeatOptions,
  type Target,
  type TestCluster,
  type TestClusterOptions,
  testCluster,
  withCluster,
} from './test-server/library.ts';
export type { Status } from './test-server/types.ts';
