/**
 * Named crash points: moments in a node's work at which it loses power.
 *
 * 1. A point matches a disk operation, a frame, or the state after a turn. Production code has no
 *    hooks for it.
 * 2. `before`: the action has had no effect. The disk keeps no write in flight, and the frame is
 *    never sent.
 * 3. `after`: the action has happened, but its result was not reported.
 */
import type { NodeId } from '../../src/base/units.ts';
import type { DiskOperation } from '../../src/core/disk.ts';
import { isJoint } from '../../src/core/members.ts';
import {
  CHANNEL,
  newPeerFrameView,
  nextMessage,
  readPeerFrame,
} from '../../src/core/protocol/peer-frame.ts';
import { MESSAGE_TYPE } from '../../src/core/raft/codec.ts';
import { configurationIndex, currentConfiguration } from '../../src/core/raft/state.ts';
import type { Group } from '../../src/node/group.ts';
import type { DiskPhase } from '../world/disk.ts';
import type { Message, MessageFate } from '../world/net-peers.ts';
import type { Scenario } from './scenario.ts';

type RaftMessage = keyof typeof MESSAGE_TYPE;

export type CrashPoint =
  | {
      readonly kind: 'disk';
      readonly phase: DiskPhase;
      readonly isAt: (operation: DiskOperation) => boolean;
    }
  | {
      readonly kind: 'frame';
      /** `sent`: by the node; `delivered`: to it. */
      readonly fate: MessageFate;
      readonly type: RaftMessage;
    }
  | { readonly kind: 'turn'; readonly isAt: (now: Group, before: Seen) => boolean };

/** The state after the previous turn. */
interface Seen {
  readonly applied: number;
  readonly installed: number;
}

const isLogWrite = (operation: DiskOperation): boolean =>
  operation.kind === 'write' && operation.file.endsWith('.segment');

const isSnapshotWrite = (operation: DiskOperation): boolean =>
  operation.kind === 'write' && operation.file.endsWith('.tmp');

const isSnapshotNamed = (operation: DiskOperation): boolean =>
  operation.kind === 'rename' && operation.target.endsWith('.snapshot');

/** A freed log segment is renamed or removed. */
const isSegmentGone = (operation: DiskOperation): boolean =>
  (operation.kind === 'rename' && operation.source.endsWith('.segment')) ||
  (operation.kind === 'remove' && operation.file.endsWith('.segment'));

const isReconfiguring = ({ raft, store }: Group): boolean =>
  isJoint(currentConfiguration(raft)) && configurationIndex(raft) > store.appliedIndex;

export const CRASH_POINTS = {
  'before the log is saved': { kind: 'disk', phase: 'submitted', isAt: isLogWrite },
  'after the log is saved': { kind: 'disk', phase: 'completed', isAt: isLogWrite },
  'before a leader sends': { kind: 'frame', fate: 'sent', type: 'append' },
  'before a follower sends': { kind: 'frame', fate: 'sent', type: 'append-reply' },
  'before a snapshot is applied': {
    kind: 'turn',
    isAt: ({ install }) => install.incoming !== null,
  },
  'after a snapshot is applied': {
    kind: 'turn',
    isAt: ({ install }, { installed }) => install.lastIndex > installed,
  },
  'before a snapshot is saved': { kind: 'disk', phase: 'submitted', isAt: isSnapshotWrite },
  'after a snapshot is saved': { kind: 'disk', phase: 'completed', isAt: isSnapshotNamed },
  'after the log is released': { kind: 'disk', phase: 'completed', isAt: isSegmentGone },
  'before the state changes': { kind: 'frame', fate: 'delivered', type: 'append-reply' },
  'after the state has changed': {
    kind: 'turn',
    isAt: ({ store }, { applied }) => store.appliedIndex > applied,
  },
  'before a configuration is applied': { kind: 'turn', isAt: isReconfiguring },
} as const satisfies Record<string, CrashPoint>;

export type CrashPointName = keyof typeof CRASH_POINTS;

/** Cuts a node's power once, when it reaches the crash point. */
export class ArmedPoint {
  readonly #scenario: Scenario;
  readonly #id: NodeId;
  hasCrashed = false;

  constructor(scenario: Scenario, id: number, name: CrashPointName) {
    this.#scenario = scenario;
    this.#id = id as NodeId;
    const point: CrashPoint = CRASH_POINTS[name];
    if (point.kind === 'disk') this.#watchDisk(point.phase, point.isAt);
    else if (point.kind === 'frame') this.#watchFrames(point.fate, point.type);
    else this.#watchTurns(point.isAt);
  }

  #crash(): void {
    if (this.hasCrashed) return;
    this.hasCrashed = true;
    this.#scenario.powerOff(this.#id);
  }

  #watchDisk(phase: DiskPhase, isAt: (operation: DiskOperation) => boolean): void {
    const disk = this.#scenario.world.disk(this.#id);
    // A write reaches the disk completely or not at all.
    disk.options.knobs.inFlightKeptPermille = 0;
    disk.onOperation = (now, operation) => {
      if (now !== phase || !isAt(operation)) return;
      disk.onOperation = null;
      this.#crash();
    };
  }

  #watchFrames(fate: MessageFate, type: RaftMessage): void {
    const { peers } = this.#scenario.world.net;
    const { observe } = peers;
    peers.observe = (now, message) => {
      observe?.(now, message);
      if (now !== fate || this.hasCrashed) return;
      const end = fate === 'sent' ? message.source : message.target;
      if (end !== this.#id || !holds(message, type)) return;
      peers.observe = observe;
      // The cut drops the frame. The test heals the network when it restarts the node.
      if (fate === 'sent') peers.cut(message.source, message.target);
      this.#crash();
    };
  }

  #watchTurns(isAt: (now: Group, before: Seen) => boolean): void {
    const process = this.#scenario.world.process(this.#id);
    const { afterTurn } = process;
    let before: Seen = { applied: Number.POSITIVE_INFINITY, installed: Number.POSITIVE_INFINITY };
    process.afterTurn = () => {
      afterTurn?.();
      const group = this.#scenario.cluster.node(this.#id)?.state.groups[0];
      if (group === undefined) return;
      if (isAt(group, before)) {
        process.afterTurn = afterTurn;
        this.#crash();
      }
      before = { applied: group.store.appliedIndex, installed: group.install.lastIndex };
    };
  }
}

function holds({ channel, bytes }: Message, type: RaftMessage): boolean {
  if (channel !== 'frame') return false;
  const view = newPeerFrameView();
  if (readPeerFrame(view, bytes) !== null) return false;
  while (nextMessage(view)) {
    if (view.channel === CHANNEL.RAFT && view.type === MESSAGE_TYPE[type]) return true;
  }
  return false;
}
