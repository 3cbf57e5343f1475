/**
 * Builds the replies to long EXECs in slices (core/protocol/resp/long-exec.ts).
 *
 * 1. A reply is built only when it is the next one of its connection.
 * 2. All connections share one slice in a turn, and take turns.
 * 3. What is built counts as unsent, so flow-control.ts limits its memory.
 */
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import { LOCAL_COMMANDS_MAX } from '../../core/protocol/resp/long-exec.ts';
import { NO_BYTES } from '../../core/protocol/state.ts';
import type { Connection } from './connection.ts';

export class ExecBuilder {
  readonly queue = new Set<Connection>();
  /** The number of local commands that have run. */
  commands = 0;

  /** The caller must flush the queued connections afterwards. */
  buildSlice(): void {
    const end = this.commands + LOCAL_COMMANDS_MAX;
    for (const connection of this.queue) {
      if (this.commands === end) return;
      const { slots, protocol } = connection;
      const exec = protocol.resp!.longExec!;
      this.commands += exec.advance(end - this.commands);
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
