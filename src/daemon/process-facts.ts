/** The facts of this process that INFO shows. */
import { randomBytes } from 'node:crypto';
import { machine, release, totalmem, type } from 'node:os';
import type { ProcessFacts } from '../core/protocol/resp/server.ts';
import type { DaemonDisk } from '../runtime/disk/contract.ts';

/** Each node of a process gets a run id of its own. */
export function openProcessFacts(
  ports: Pick<ProcessFacts, 'port' | 'httpPort'>,
  disk: DaemonDisk,
): () => ProcessFacts {
  const runId = randomBytes(20).toString('hex');
  const system = `${type()} ${release()} ${machine()}`;
  const systemMemoryBytes = totalmem();
  return () => {
    const cpu = process.cpuUsage();
    return {
      runId,
      id: process.pid,
      system,
      port: ports.port,
      httpPort: ports.httpPort,
      residentBytes: process.memoryUsage.rss(),
      systemMemoryBytes,
      userMicros: cpu.user,
      systemMicros: cpu.system,
      aio: disk.aioState(),
      syncs: { ...disk.syncs },
    };
  };
}
