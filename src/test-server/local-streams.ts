/** Client connections from inside the process. They meet faults like any other. */
import { type Duplex, duplexPair } from 'node:stream';
import type { Cluster } from './cluster.ts';
import type { RelayOptions } from './relay.ts';

/** Returns the client's end. */
export function openLocal(cluster: Cluster, options: Omit<RelayOptions, 'stream'>): Duplex {
  const [near, far] = duplexPair();
  near.on('close', () => far.destroy()).on('end', () => near.destroy());
  far.on('close', () => near.destroy());
  cluster.attach({ ...options, stream: far });
  return near;
}
