/** durable-quorum: every value file that a kept snapshot names is on the disk. */
import type { DiskFile } from '../../../src/core/disk.ts';
import { valueFileName } from '../../../src/core/engine/cold/file-format.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

export function checkNamedValueFiles({ groups, config }: NodeState, listed: readonly DiskFile[]) {
  for (const { id, files } of groups) {
    for (const { name, valueFiles } of files.files) {
      for (const number of valueFiles ?? []) {
        const needed = valueFileName(id, number);
        if (listed.some((file) => file.name === needed)) continue;
        violate('durable-quorum', `node ${config.id} has removed ${needed}, which ${name} names`);
      }
    }
  }
}
