/**
 * All that the operator's side knows of the server that it describes, and all that it can do to it.
 * The daemon and the test server are its two hosts. Each folder takes only a part of this.
 */
import type { Duplex } from 'node:stream';
import type { NodeId } from '../base/units.ts';
import type { Behalf } from '../core/protocol/authors.ts';
import type { AdminRequest } from '../node/contract.ts';
import type { AccessHost } from '../runtime/access/host.ts';
import type { Clock } from '../runtime/clock.ts';
import type { DaemonLog } from '../runtime/log/log.ts';
import type { AnsweredLink } from '../runtime/members/foreign-peers.ts';
import type { DaemonNet } from '../runtime/net/contract.ts';
import type { PeerDiagnosis } from '../runtime/peers/diagnosis.ts';
import type { PeerLink } from '../runtime/peers/link.ts';
import type { HelperStatus } from '../runtime/supervision/supervisor.ts';
import type { NodeTls } from '../runtime/tls/node-tls.ts';
import type { RouteFacts } from './facts.ts';

/** What the runtime knows and the node does not. */
export interface Surroundings {
  /** By `performance.now()`, as the node's own clock. */
  readonly now: number;
  readonly lastSyncedAt: number | null;
  readonly lastAppliedAt: number | null;
  readonly linksDown: readonly NodeId[];
  /** The test server's nodes have none. */
  readonly links?: readonly AnsweredLink[];
  readonly diagnosis: PeerDiagnosis;
  readonly helpers: readonly HelperStatus[];
}

/** Opens a connection to this node. `user` null: anonymous. */
export type OpenLocal = (user: string | null, behalf: Behalf | null) => Duplex;

export interface Host {
  readonly node: RouteFacts;
  readonly version: string;
  readonly directory: string;
  readonly log: DaemonLog;
  readonly clock: Clock;
  readonly tls: NodeTls | null;
  readonly access: Pick<AccessHost, 'logIn' | 'refused'>;
  readonly surroundings: () => Surroundings;
  /** Warnings for the operator that do not affect readiness. */
  readonly warnings: () => readonly string[];
  readonly freeBytes: () => number;
  readonly links: () => readonly PeerLink[];
  /** The members that have not answered at their new addresses. */
  readonly moving: () => readonly number[];
  /** False: another process than that member may be at its address. */
  readonly isProven: (node: number) => boolean;
  readonly net: Pick<DaemonNet, 'socketsRefused' | 'gossip' | 'isThreaded'>;
  /** The turns of the node, and the entries that it has seen committed, since its start. */
  readonly turns: () => number;
  readonly commits: () => number;
  /** The disk's successful syncs so far, by who waited for them. */
  readonly syncs: Readonly<Record<string, number>>;
  /** What serves each port that has a native implementation: `native` or `node`. */
  readonly implementations: Readonly<Record<string, string>>;
  /** The operator's side changes the node only through these two. Both take a turn of the node. */
  readonly ask: (request: AdminRequest) => void;
  readonly openLocal: OpenLocal;
}

/** A folder's part of the host: its facts of the node, and the named members. */
export type Sources<Node, Name extends keyof Host> = Pick<Host, Name> & { readonly node: Node };
