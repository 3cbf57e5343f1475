/** A daemon's disk, of the implementation that was chosen. */

import type { Choice } from '../native/choice.ts';
import { NativeDisk } from '../native/disk.ts';
import type { DaemonDisk, DiskOptions } from './contract.ts';
import { PlainDisk } from './plain-disk.ts';

export function openDisk(choice: Choice, options: DiskOptions): DaemonDisk {
  if (choice.implementation === 'native') return new NativeDisk(choice.addon, options);
  return new PlainDisk(options);
}
