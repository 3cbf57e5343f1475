/**
 * The directory of a simulated disk: its visible names and its durable names.
 *
 * 1. A create, rename or remove is visible at once. It is durable when a directory sync submitted
 *    after it completes.
 * 2. In a power failure, unsynced changes survive as a prefix (journalling file systems) or
 *    independently (other file systems). A file never ends up with two names.
 * 3. A failed directory sync may lose the changes it covered, and breaks the directory. Like a file
 *    system that cannot write its journal, it refuses name changes until the host reboots.
 */
import type { CopyKind, SimulatedFile } from './disk-file.ts';
import type { Stream } from './streams.ts';

interface NameChange {
  readonly stamp: number;
  readonly file: SimulatedFile;
  /** The old name; null for a create. */
  readonly source: string | null;
  /** The new name; null for a remove. */
  readonly target: string | null;
  isLostBySync: boolean;
}

type Names = Map<string, SimulatedFile>;

/** The files of a disk at one moment, by name. Nothing changes them. */
export type DiskCopy = ReadonlyMap<string, SimulatedFile>;

/** Applies one change. The file never gets two names, even if an earlier change was lost. */
function apply(names: Names, change: NameChange): void {
  if (change.target === null) {
    if (names.get(change.source!) === change.file) names.delete(change.source!);
    return;
  }
  for (const [name, file] of names) {
    if (file === change.file) names.delete(name);
  }
  names.set(change.target, change.file);
}

export class Directory {
  private visible: Names = new Map();
  private durable: Names = new Map();
  private unsynced: NameChange[] = [];
  isBroken = false;

  find(name: string): SimulatedFile | null {
    return this.visible.get(name) ?? null;
  }

  /** Visible names, sorted. */
  names(): string[] {
    return [...this.visible.keys()].sort();
  }

  /** Durable names, sorted. */
  durableNames(): string[] {
    return [...this.durable.keys()].sort();
  }

  findDurable(name: string): SimulatedFile | null {
    return this.durable.get(name) ?? null;
  }

  create(name: string, file: SimulatedFile, stamp: number): void {
    this.change({ stamp, file, source: null, target: name, isLostBySync: false });
  }

  /** False when `source` does not exist. An existing `target` is replaced. */
  rename(source: string, target: string, stamp: number): boolean {
    const file = this.visible.get(source);
    if (file === undefined) return false;
    this.change({ stamp, file, source, target, isLostBySync: false });
    return true;
  }

  /** False when `name` does not exist. */
  remove(name: string, stamp: number): boolean {
    const file = this.visible.get(name);
    if (file === undefined) return false;
    this.change({ stamp, file, source: name, target: null, isLostBySync: false });
    return true;
  }

  sync(stamp: number): void {
    for (const change of this.unsynced) {
      if (change.stamp <= stamp && !change.isLostBySync) apply(this.durable, change);
    }
    this.unsynced = this.unsynced.filter((change) => change.stamp > stamp || change.isLostBySync);
  }

  failSync(stamp: number, stream: Stream): void {
    for (const change of this.unsynced) {
      if (change.stamp <= stamp && stream.permille(700)) change.isLostBySync = true;
    }
    this.sync(stamp);
    this.isBroken = true;
  }

  losePower(stream: Stream, isOrdered: boolean, keepPermille: number): void {
    for (const change of this.unsynced) {
      if (change.isLostBySync) continue;
      if (stream.permille(keepPermille)) apply(this.durable, change);
      else if (isOrdered) break;
    }
    this.unsynced = [];
    this.visible = new Map(this.durable);
    this.isBroken = false;
  }

  /** Permanently removes all names with this prefix. Call it while the power is off. */
  lose(prefix: string): void {
    for (const names of [this.visible, this.durable]) {
      for (const name of [...names.keys()]) if (name.startsWith(prefix)) names.delete(name);
    }
  }

  copy(kind: CopyKind): DiskCopy {
    const names = kind === 'synced' ? this.durable : this.visible;
    return new Map([...names].map(([name, file]) => [name, file.copy(kind)]));
  }

  /** Fills an empty directory with the files of `copy`. They and their names are durable. */
  fillFrom(copy: DiskCopy): void {
    for (const [name, file] of copy) this.durable.set(name, file.copy('synced'));
    this.visible = new Map(this.durable);
  }

  /** Every file that has a name or might get one back in a crash, each once. */
  files(): SimulatedFile[] {
    const changed = this.unsynced.map((change) => change.file);
    return [...new Set([...this.visible.values(), ...this.durable.values(), ...changed])];
  }

  usedBytes(): number {
    let used = 0;
    for (const file of this.visible.values()) used += file.size();
    return used;
  }

  private change(change: NameChange): void {
    apply(this.visible, change);
    this.unsynced.push(change);
  }
}
