/** Moves the etcd that is on the PATH into a cluster. */
import { moveTest } from './move.ts';

moveTest(['etcd', 'etcdctl']);
