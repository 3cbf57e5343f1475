/**
 * durable-quorum: every value file that a kept snapshot names is on the disk.
 * state-machine-safety: reading a cold value counts no work, and takes no fuel from a script.
 */
import type { DiskFile } from '../../../src/core/disk.ts';
import { valueFileName } from '../../../src/core/engine/cold/file-format.ts';
import { ColdValues } from '../../../src/core/engine/cold/values.ts';
import type { StoreState } from '../../../src/core/engine/state.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';
import type { ProbeLedger } from '../probes/ledger.ts';

type Probes = Pick<ProbeLedger, 'sometimes'>;
type Process = { readonly isInTurn: boolean };

/** It watches each read of a store's cold values, from the end of that store's first turn on. */
export class ColdReadCheck {
  readonly #watched = new WeakSet<StoreState>();

  afterTurn({ groups }: NodeState, process: Process, probes: Probes): void {
    for (const { store } of groups) {
      if (!this.#watched.has(store)) watchReads(store, process, probes);
      this.#watched.add(store);
    }
  }
}

function watchReads({ budget, slab, scratch }: StoreState, process: Process, probes: Probes) {
  const { cold } = slab;
  const borrow = cold.borrow.bind(cold);
  // Checkers read between turns. With the store's own reader, they would bring each value back to memory.
  const forCheckers = Object.assign(new ColdValues(), { files: cold.files, readNow: cold.readNow });
  cold.borrow = (view) => {
    if (!process.isInTurn) {
      forCheckers.borrow(view);
      return;
    }
    const [{ spent, limit }, { blockingReads }] = [budget, cold];
    const { isInScript } = scratch.transaction.call;
    borrow(view);
    if (budget.spent !== spent || (isInScript && budget.limit !== limit))
      violate('state-machine-safety', 'the work of a request depends on where its value lies');
    const hasWaited = cold.blockingReads > blockingReads;
    probes.sometimes(hasWaited ? 'value-read-blocking' : 'value-read-ahead', true);
    probes.sometimes('value-read-in-script', isInScript);
  };
}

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
