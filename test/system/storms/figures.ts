/** Reads a process's memory use and descriptor count from /proc. */
import { readdirSync, readFileSync } from 'node:fs';

const KIB = 1024;

export const residentBytes = (pid: number): number => statusBytes(pid, /^VmRSS:\s+(\d+) kB$/m);

/** The peak since the process began. */
export const residentBytesMax = (pid: number): number => statusBytes(pid, /^VmHWM:\s+(\d+) kB$/m);

function statusBytes(pid: number, line: RegExp): number {
  return Number(line.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) * KIB;
}

export const descriptors = (pid: number): number => readdirSync(`/proc/${pid}/fd`).length;

/** The descriptor limit of this process and its children. */
export function descriptorsMax(): number {
  const limits = readFileSync('/proc/self/limits', 'utf8');
  return Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1] ?? 0);
}
