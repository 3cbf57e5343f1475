/**
 * The supervisor's view of a helper (docs/internals/adr/0006-supervision.md).
 *
 * A helper holds an operating system resource and runs by itself. The supervisor receives it open.
 * It reports its failure or is found closed, and is closed before it is reopened.
 *
 * 1. Reopening binds the same address and does nothing else. It resends no byte, repeats no
 *    operation and leaves accepted connections alone.
 * 2. A helper that cannot guarantee that has a policy without restarts.
 */
import type { RestartPolicy } from '../../node/lifecycle/supervision.ts';

export type HelperName = 'disk' | 'net-thread' | 'clients' | 'peers' | 'gossip' | 'http';

export interface Helper {
  readonly name: HelperName;
  readonly policy: RestartPolicy;
  /** Whether the node stops when this helper is down for good. */
  readonly isVital: boolean;
  readonly isUp: () => boolean;
  /** Rejects with the reason on failure. Null: the helper is never reopened. */
  readonly reopen: (() => Promise<void>) | null;
  /** Releases its resources. Safe to call when already closed. */
  readonly close: () => void;
}
