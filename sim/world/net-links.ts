/**
 * Sends link-up and link-down events to nodes. The events are delayed and sometimes spurious.
 *
 * 1. A link is up while both nodes run and neither direction is cut. Each end learns of a change
 *    after its own delay, if the change still applies.
 * 2. A flap is a spurious down event followed by an up event. It loses no frame.
 * 3. A starting node has no links and gets an event for each that comes up. Its peers get a down
 *    event even after a quick restart, because a connection does not outlive a process.
 * 4. A node whose connections a peer's host refuses learns after a delay that the peer is gone.
 */
import type { NodeId } from '../../src/base/units.ts';
import type { NetEvent } from '../../src/ports/net.ts';
import type { Scheduler } from './scheduler.ts';
import type { Delay, Stream, Streams } from './streams.ts';
import { eventKind } from './trace.ts';

const LINK_EVENT = eventKind('link');

export interface LinkOptions {
  readonly scheduler: Scheduler;
  readonly streams: Streams;
  readonly detection: Delay;
  /** Whether the link really is up. */
  readonly isUp: (left: NodeId, right: NodeId) => boolean;
}

interface End {
  readonly stream: Stream;
  readonly deliver: (event: NetEvent) => void;
  /** The peers that this node sees as linked, each with the process that it linked to. */
  readonly linked: Map<NodeId, End | undefined>;
}

export class LinkMonitor {
  private readonly options: LinkOptions;
  private readonly ends = new Map<NodeId, End>();
  private readonly draws = new Map<NodeId, Stream>();

  constructor(options: LinkOptions) {
    this.options = options;
  }

  up(node: NodeId, deliver: (event: NetEvent) => void): void {
    this.ends.set(node, { stream: this.stream(node), deliver, linked: new Map() });
    this.nodeChanged(node);
  }

  down(node: NodeId): void {
    this.ends.delete(node);
    this.nodeChanged(node);
  }

  /** Call this when the real state of the link may have changed. */
  changed(left: NodeId, right: NodeId): void {
    this.notify(left, right);
    this.notify(right, left);
  }

  /** Tells `node` that its link to `peer` went down, and then that it is up again. */
  flap(node: NodeId, peer: NodeId): void {
    const end = this.ends.get(node);
    if (end?.linked.has(peer) !== true) return;
    end.linked.delete(peer);
    end.deliver({ kind: 'peer-link', peer, up: false });
    this.notify(node, peer);
  }

  /** Rule 4. The report may overtake the peer's last frames, or come after its return. */
  refused(node: NodeId, peer: NodeId): void {
    const end = this.ends.get(node);
    if (end === undefined) return;
    this.options.scheduler.after(end.stream.delay(this.options.detection), LINK_EVENT, node, () => {
      if (this.ends.get(node) === end) end.deliver({ kind: 'peer-gone', peer });
    });
  }

  private nodeChanged(node: NodeId): void {
    const peers = [...this.ends.keys()].sort((a, b) => a - b);
    for (const peer of peers) {
      if (peer !== node) this.changed(node, peer);
    }
  }

  /** After a delay, notifies `node` if its link to `peer` has changed. */
  private notify(node: NodeId, peer: NodeId): void {
    const end = this.ends.get(node);
    if (end === undefined) return;
    this.options.scheduler.after(end.stream.delay(this.options.detection), LINK_EVENT, node, () => {
      if (this.ends.get(node) === end) this.notifyNow(end, node, peer);
    });
  }

  private notifyNow(end: End, node: NodeId, peer: NodeId): void {
    const up = this.options.isUp(node, peer);
    const other = this.ends.get(peer);
    const wasUp = end.linked.has(peer);
    if (wasUp && (!up || end.linked.get(peer) !== other)) {
      end.linked.delete(peer);
      end.deliver({ kind: 'peer-link', peer, up: false });
    }
    if (!up || end.linked.has(peer)) return;
    end.linked.set(peer, other);
    end.deliver({ kind: 'peer-link', peer, up: true });
  }

  private stream(node: NodeId): Stream {
    let stream = this.draws.get(node);
    if (stream === undefined) {
      stream = this.options.streams.stream(`link:${node}`);
      this.draws.set(node, stream);
    }
    return stream;
  }
}
