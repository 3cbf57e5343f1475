/** Maps system errors to the codes that the machines know: ENOSPC, ENOENT, and EIO for the rest. */
import type { DiskCode } from '../../core/disk.ts';

export function diskCodeOf(name: string | undefined): DiskCode {
  if (name === 'ENOENT') return 'ENOENT';
  return name === 'ENOSPC' || name === 'EDQUOT' ? 'ENOSPC' : 'EIO';
}
