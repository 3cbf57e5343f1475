/** Sums up the simulated reader's replies, as `takeCounts` of the port reports them. */
import type { ConnectionId } from '../../src/ports/net.ts';
import type { LoanCounts, ReadCounts } from '../../src/ports/reader.ts';
import type { DirectRead } from './reader.ts';

export function countsOf(reads: readonly DirectRead[]): ReadCounts {
  const connections = new Map<ConnectionId, LoanCounts>();
  const totals = { ticketed: 0, hits: 0, misses: 0, bytesIn: 0, bytesOut: 0 };
  for (const { connection, request, records, bytesOut, isTicketed, consumedBytes, at } of reads) {
    const misses = records.filter((record) => record === null).length;
    totals.ticketed += Number(isTicketed);
    totals.hits += records.length - misses;
    totals.misses += misses;
    totals.bytesIn += request.bytes;
    totals.bytesOut += bytesOut;
    const before = connections.get(connection);
    connections.set(connection, {
      connection,
      reads: (before?.reads ?? 0) + 1,
      bytesIn: (before?.bytesIn ?? 0) + request.bytes,
      bytesOut: (before?.bytesOut ?? 0) + bytesOut,
      consumedBytes,
      at,
      command: request.command,
      database: request.database,
    });
  }
  return {
    ...totals,
    durations: reads.map(({ request, micros }) => ({ command: request.command, micros, reads: 1 })),
    connections: [...connections.values()],
  };
}
