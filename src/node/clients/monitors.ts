/** Sends a turn's lines to the connections that have asked for MONITOR. */
import { latin1Bytes } from '../../core/commands/arguments.ts';
import type { Connections } from './connection-table.ts';

export function feedMonitors(connections: Connections, wallMs: number): void {
  const { monitors } = connections.out.call.activity;
  const lines = monitors.take(wallMs);
  const pieces = [latin1Bytes(lines ?? '')];
  for (const id of monitors.connections) {
    if (lines === null) connections.slowReadersClosed++;
    if (lines === null || !connections.push(id, pieces)) connections.abort(id, 'slow-reader');
  }
}
