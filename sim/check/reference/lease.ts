import type { Model, StoredKey } from './key-space.ts';

const CELL_OVERHEAD = 24;

/** Each attached name, with the revision that it got. */
type Attached = ReadonlyMap<string, number>;

export class Lease implements Model {
  readonly type = 'lease';
  readonly encoding = 'lease';
  readonly bytes: number;
  readonly cells: number;
  readonly overhead: number;
  readonly token: number;
  readonly owner: string;
  readonly value: string;
  readonly attached: Attached;

  constructor(token: number, owner: string, value: string, attached: Attached) {
    this.token = token;
    this.owner = owner;
    this.value = value;
    this.attached = attached;
    this.cells = 2 + attached.size;
    this.overhead = 8 + 6 * this.cells;
    this.bytes = owner.length + value.length + 2 * CELL_OVERHEAD;
    for (const name of attached.keys()) this.bytes += name.length + 8 + CELL_OVERHEAD;
  }

  with({
    token = this.token,
    value = this.value,
    attached = this.attached,
  }: Partial<Lease>): Lease {
    return new Lease(token, this.owner, value, attached);
  }

  /** The names that still belong to it. */
  keysAmong(find: (name: string) => StoredKey | null | undefined): string[] {
    return [...this.attached.keys()].filter((name) => {
      const stored = find(name);
      return stored?.revision === this.attached.get(name) && !(stored!.value instanceof Lease);
    });
  }

  probes(key: string): string[][] {
    return [['LEASE', 'INFO', key]];
  }
}
