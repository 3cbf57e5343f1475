/**
 * Prepares the process of a tool that copies gigabytes through short-lived buffers. V8 counts buffers
 * against the small heap of such a tool, and would spend half of its time on full collections.
 */
import { setFlagsFromString } from 'node:v8';
import { bestImplementation } from '../native/choice.ts';
import { BufferScavenger, openBufferHeap } from './buffers.ts';
import { GROWTH_FLAG, openCollector } from './collector.ts';
import { memoryLimitBytes } from './limit.ts';

/** A node has the same growth (bin/kv). */
const GROWTH = `${GROWTH_FLAG}300`;

export function prepareBulkTool(): void {
  const { addon } = bestImplementation();
  setFlagsFromString(GROWTH);
  // Linux tells the present size only through /proc, which a tool may lack. The peak errs on the safe side.
  const residentBytes = (): number => process.resourceUsage().maxRSS * 1024;
  const collector = { ...openCollector(addon, [GROWTH]), residentBytes };
  const scavenger = new BufferScavenger(openBufferHeap(addon, collector, memoryLimitBytes()));
  const check = (): void => {
    const now = performance.now();
    collector.limitGrowth();
    scavenger.check(now);
    setTimeout(check, scavenger.checkAt - now).unref();
  };
  check();
}
