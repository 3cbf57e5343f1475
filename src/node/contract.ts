/**
 * The interface between a node and its driver, which is the daemon's event loop or the simulator.
 *
 * The driver calls `input` any number of times, then `turn` once. It calls `turn` again no later
 * than `deadline`. Everything enters a node through `input`, `turn` or the result of a port, so a
 * recording of these replays the node.
 */

import type { GroupId, LogIndex, Millis, NodeId } from '../base/units.ts';
import type { Stemmers } from '../core/commands/stemmers.ts';
import type { DiskCompletion } from '../core/disk.ts';
import type { ProcessFacts } from '../core/protocol/resp/server.ts';
import type { RaftEvent } from '../core/raft/event.ts';
import type { LogSize } from '../core/raft/log.ts';
import type { Append } from '../core/raft/message.ts';
import type { RaftOut } from '../core/raft/out.ts';
import type { RaftState } from '../core/raft/state.ts';
import type { ResultLane } from '../core/results.ts';
import type { Member } from '../core/types.ts';
import type { AccessPort, PasswordEvent } from '../ports/access.ts';
import type { BlockingDiskPort, DiskPort } from '../ports/disk.ts';
import type { EntropyPort } from '../ports/entropy.ts';
import type { EtcdFileEvent, EtcdFilesPort } from '../ports/etcd-files.ts';
import type { MemoryPort } from '../ports/memory.ts';
import type { NetEvent, NetPort } from '../ports/net.ts';
import type { ReaderEvent, ReaderPort } from '../ports/reader.ts';
import type { ScriptsPort } from '../ports/scripts.ts';
import type { ValuesPort } from '../ports/values.ts';

export type NodeEvent =
  | NetEvent
  | PasswordEvent
  | ReaderEvent
  | EtcdFileEvent
  | { readonly kind: 'disk'; readonly completion: DiskCompletion }
  /** An operator's request. It has no reply; the result shows in the node's state. */
  | { readonly kind: 'admin'; readonly request: AdminRequest };

export type AdminRequest =
  /** Transfer leadership, answer open requests, then stop. */
  | { readonly kind: 'stop' }
  | { readonly kind: 'transfer'; readonly group: GroupId; readonly target: NodeId }
  | { readonly kind: 'snapshot'; readonly group: GroupId }
  /** For a backup: a snapshot at this index or later, at the pace that spares clients. */
  | { readonly kind: 'snapshot-through'; readonly group: GroupId; readonly index: number }
  /** A backup needs the snapshot at `index`, which has stubs, as a full one. */
  | { readonly kind: 'export'; readonly group: GroupId; readonly index: number }
  /** Keeps the snapshot file at this index while a backup reads it. */
  | {
      readonly kind: 'pin';
      readonly group: GroupId;
      readonly index: number;
      readonly isPinned: boolean;
    }
  /** For an archive: reads entries that have left memory. A later turn calls `onRead`. */
  | {
      readonly kind: 'read-log';
      readonly group: GroupId;
      readonly range: LogSize & { readonly first: LogIndex };
      readonly onRead: OnRead;
    }
  /** Starts a read round without reads. */
  | { readonly kind: 'confirm'; readonly group: GroupId }
  /** Commands for a group that this node leads. Their results are dropped. */
  | {
      readonly kind: 'propose';
      readonly group: GroupId;
      readonly commands: readonly Uint8Array[];
    }
  | {
      readonly kind: 'reconfigure';
      readonly group: GroupId;
      readonly voters: readonly Member[];
      readonly learners: readonly Member[];
    };

export interface NodePorts {
  readonly disk: DiskPort;
  readonly net: NetPort;
  readonly memory: MemoryPort;
  readonly entropy: EntropyPort;
  readonly access: AccessPort;
  readonly scripts: ScriptsPort;
  readonly stemmers: Stemmers;
  /** Without it, no turn waits for a sync. */
  readonly blockingDisk?: BlockingDiskPort | null;
  /** Without it, no value leaves memory. */
  readonly values?: ValuesPort | null;
  /** Without it, every read takes a turn. */
  readonly reader?: ReaderPort | null;
  /** Without it, the node does not serve etcd's call Snapshot. */
  readonly etcdFiles?: EtcdFilesPort;
  /** The bytes that the process can still take. Without it, only the node's own limit counts. */
  readonly spareMemory?: () => number;
  /** Without it, INFO leaves these facts out. */
  readonly processFacts?: () => ProcessFacts | null;
}

export interface NodeDriver {
  input(event: NodeEvent): void;
  /** Whether this completion, which has just arrived, needs no turn before the deadline. */
  canWait?(completion: DiskCompletion): boolean;
  /**
   * `now` is monotonic, `wall` is the wall clock, both in milliseconds and read once a turn.
   * `micros` is `now` in microseconds, finer where the driver knows it; only latencies use it.
   */
  turn(now: Millis, wall: number, micros?: number): void;
  deadline(): Millis;
}

/**
 * Watches a node's Raft machines, for example to write a trace. It sees each machine at its start
 * and after every step. It must not change or keep its arguments.
 */
export interface StepObserver {
  began(raft: RaftState): void;
  stepped(raft: RaftState, event: RaftEvent, out: RaftOut): void;
  /** After a step, the node has sent this further heartbeat on the express link. */
  overtook?(raft: RaftState, heartbeat: Append): void;
  /** These reads will run without a round of the core, once `index` is applied. */
  skippedRound?(rows: ObservedRows, index: number): void;
  /** The entry's results start at row `first` of the lane. */
  applied?(group: GroupId, entry: Uint8Array, lane: ResultLane, first: number): void;
}

/** For each of `count` requests, its connection and its slot. */
export interface ObservedRows {
  readonly count: number;
  readonly requester: readonly { readonly id: number }[];
  readonly slot: readonly number[];
}

/** Receives consecutive entries from the requested index on. None: the first could not be read. */
export type OnRead = (entries: readonly Uint8Array[]) => void;
