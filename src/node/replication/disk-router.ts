/**
 * Shares one disk port among several machines. Each machine numbers its own submissions; the port
 * sees numbers that are unique on this node.
 */
import { assert } from '../../base/assert.ts';
import { InFlight } from '../../base/in-flight.ts';
import type { DiskCompletion, DiskSubmission } from '../../core/disk.ts';
import type { DiskPort } from '../../ports/disk.ts';
import type { ValuesPort } from '../../ports/values.ts';

/** Each group has its own snapshots machine, so 'snapshots' comes with a group number. */
export type DiskUser = 'identity' | 'wal' | 'snapshots' | 'values';

export interface RoutedCompletion {
  readonly user: DiskUser;
  readonly group: number;
  readonly completion: DiskCompletion;
}

export class DiskRouter {
  readonly #disk: DiskPort;
  readonly #values: ValuesPort | null;
  readonly #users = new InFlight<{ user: DiskUser; group: number; ticket: number }>();
  #next = 1;

  constructor(disk: DiskPort, values: ValuesPort | null = null) {
    this.#values = values;
    this.#disk = disk;
  }

  /** The number of operations that are submitted, and not yet routed. */
  get running(): number {
    return this.#users.size;
  }

  submit(user: DiskUser, group: number, submissions: readonly DiskSubmission[]): void {
    for (const { ticket, operation } of submissions) {
      const number = this.#next++;
      this.#users.add(number, { user, group, ticket });
      if (operation.kind === 'remove') this.#values?.close(operation.file);
      this.#disk.submit(number, operation);
    }
  }

  /** Finds the machine that submitted the operation, and restores that machine's ticket. */
  route({ ticket, code, bytes, files }: DiskCompletion): RoutedCompletion {
    const user = this.#users.take(ticket);
    assert(user !== null, 'internal', 'a disk completion without a submission');
    const completion = { ticket: user.ticket, code, bytes, files };
    return { user: user.user, group: user.group, completion };
  }
}
