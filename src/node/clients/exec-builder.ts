/**
 * Builds the replies to long EXECs in slices (core/protocol/resp/long-exec.ts).
 *
 * 1. A reply is built only when it is the next one of its connection.
 * 2. All connections share one slice in a turn, and take turns.
 * 3. What is built counts as unsent, so flow-control.ts limits its memory.
 */
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import { LOCAL_WORK_MAX } from '../../core/protocol/resp/long-exec.ts';
import { NO_BYTES } from '../../core/protocol/state.ts';
import type { Connection } from './connection.ts';

/** A node that closes its connections has transferred its leadership, and has little time left. */
const STOPPING_FACTOR = 256;

export class ExecBuilder {
  readonly queue = new Set<Connection>();
  /** The work of all local commands that have run here. */
  work = 0;

  /** The caller must flush the queued connections afterwards. */
  buildSlice(isStopping: boolean): void {
    const end = this.work + LOCAL_WORK_MAX * (isStopping ? STOPPING_FACTOR : 1);
    for (const connection of this.queue) {
      if (this.work >= end) return;
      const { slots, protocol } = connection;
      const exec = protocol.resp!.longExec!;
      this.work += exec.advance(end - this.work);
      // A command may have closed its own connection, which is then no longer queued.
      if (!this.queue.delete(connection)) continue;
      if (exec.isDone) finish(connection);
      else {
        slots.setBuilding(slots.head, exec.bytes);
        this.queue.add(connection);
      }
    }
  }
}

function finish({ slots, protocol }: Connection): void {
  const resp = protocol.resp!;
  const isSilent = (slots.tag[slots.at(slots.head)]! & TAG.SILENT) !== 0;
  slots.dropParts(slots.head);
  slots.setKept(slots.head, isSilent ? NO_BYTES : resp.longExec!.take());
  resp.longExec = null;
  resp.flow = 'answered';
}
