/** Maps system errors to the codes that the machines know: ENOSPC, ENOENT, and EIO for the rest. */
import type { DiskCode } from '../../core/disk.ts';

export function diskCodeOf(name: string | undefined): DiskCode {
  switch (name) {
    case 'ENOENT':
      return 'ENOENT';
    case 'ENOSPC':
    case 'EDQUOT':
      return 'ENOSPC';
    default:
      return 'EIO';
  }
}
