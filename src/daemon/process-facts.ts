/** The facts of this process that INFO shows. */
import { randomBytes } from 'node:crypto';
import { machine, release, totalmem, type } from 'node:os';
import type { ProcessFacts } from '../core/protocol/resp/server.ts';
import type { DaemonDisk } from '../runtime/disk/contract.ts';

/** The kernel takes longer to report the resident size than INFO takes for all else. Redis samples it as often. */
const RESIDENT_SAMPLE_MS = 100;

/** Each node of a process gets a run id of its own. */
export function openProcessFacts(
  ports: Pick<ProcessFacts, 'port' | 'httpPort'>,
  disk: DaemonDisk,
): () => ProcessFacts {
  const runId = randomBytes(20).toString('hex');
  const system = `${type()} ${release()} ${machine()}`;
  const systemMemoryBytes = totalmem();
  let residentBytes = 0;
  let sampledAt = Number.NEGATIVE_INFINITY;
  return () => {
    if (performance.now() >= sampledAt + RESIDENT_SAMPLE_MS) {
      residentBytes = process.memoryUsage.rss();
      sampledAt = performance.now();
    }
    const cpu = process.cpuUsage();
    return {
      runId,
      id: process.pid,
      system,
      port: ports.port,
      httpPort: ports.httpPort,
      residentBytes,
      systemMemoryBytes,
      userMicros: cpu.user,
      systemMicros: cpu.system,
      aio: disk.aioState(),
      syncs: { ...disk.syncs },
    };
  };
}
