/**
 * Continues an archive in virtual time, with the parts of `kv backup follow` and without nodes.
 *
 * It begins with testdata/9fba6f63, which that release wrote for 12 groups. Never write it again.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { type GroupId, logIndex } from '../../base/units.ts';
import { ENTRY_KIND, encodeEntry } from '../../core/entry.ts';
import { type ArchiveOptions, ArchiveWriter } from '../archiving/archive-writer.ts';
import { GroupTail } from '../archiving/group-tail.ts';
import { startOf } from '../archiving/start.ts';
import { Upkeep } from '../archiving/upkeep.ts';
import { writeFull } from '../full.ts';
import { fullName, type Mark } from '../manifest.ts';
import { type Replica, replicaAt } from '../replica.ts';
import { planLatest } from '../timeline.ts';
import { archiveIn, MemoryPlace, Transcript } from './backup-stage.ts';

const RELEASED = new URL('../testdata/9fba6f63/', import.meta.url);
const { signal: NEVER } = new AbortController();

export function releasedArchive(place = new MemoryPlace()): MemoryPlace {
  for (const name of readdirSync(RELEASED))
    place.files.set(name, readFileSync(new URL(name, RELEASED)));
  return place;
}

export interface Archiver {
  readonly writer: ArchiveWriter;
  readonly progress: Transcript;
  readonly tails: readonly GroupTail[];
  /** Asks for the positions and stores the log. Then it takes a snapshot and a round, if due. */
  tick(): Promise<void>;
}

export class VirtualCluster {
  now = 0;
  readonly archivers: Archiver[] = [];
  readonly #replicas: Replica[] = [];
  readonly #place: MemoryPlace;
  #cluster = '';

  private constructor(place: MemoryPlace) {
    this.#place = place;
  }

  /** The cluster as it was at the archive's end. */
  static async of(place: MemoryPlace): Promise<VirtualCluster> {
    const [cluster, archive] = [new VirtualCluster(place), await archiveIn(place)];
    for (const plan of planLatest(archive).groups) {
      cluster.#replicas.push(await replicaAt(archive, plan, new Transcript()));
      cluster.now = Math.max(cluster.now, plan.time);
    }
    cluster.#cluster = archive.head!.cluster;
    return cluster;
  }

  position(group: number): Mark {
    const { appliedIndex: index, appliedTerm: term } = this.#replicas[group]!.state;
    return { group, index, term, time: this.now, offset: 0 };
  }

  /** Each group commits an empty entry, by default at the end of that time. */
  advance(ms: number, stamp = this.now + ms): void {
    this.now += ms;
    for (const [group, replica] of this.#replicas.entries()) {
      const { appliedIndex, appliedTerm: term } = replica.state;
      const head = { group: group as GroupId, term, index: logIndex(appliedIndex + 1), stamp };
      const entry = encodeEntry({ ...head, kind: ENTRY_KIND.COMMANDS, count: 0 }, new Uint8Array());
      replica.apply(entry);
      for (const { tails } of this.archivers) tails[group]!.add(entry);
    }
  }

  async follow(options: ArchiveOptions, place = this.#place): Promise<Archiver> {
    const [cluster, groups] = [this.#cluster, this.#replicas.length];
    const position = async (group: number) => this.position(group);
    const start = await startOf(place, { cluster, groups, position });
    const [writer, progress] = [new ArchiveWriter(start, cluster, options), new Transcript()];
    const upkeep = new Upkeep(writer, options, progress);
    const tails = start.groups.map(
      ({ first: _, gaps: __, ...mark }) =>
        new GroupTail(mark, start.filedUntil[mark.group]!, (piece) => writer.add(piece)),
    );
    let [snapshotAt, roundAt] = [this.now, this.now];
    const tick = async (): Promise<void> => {
      // The answers come one by one, and the loop that stores them does not wait.
      for (const [group, tail] of tails.entries()) {
        tail.expect(this.position(group), this.now + group);
        if (writer.hasWork(this.now + group)) await writer.store(this.now + group);
      }
      if (this.now - snapshotAt >= options.snapshotEveryMs) {
        snapshotAt = this.now;
        const name = fullName(cluster, 'follow', this.now);
        await writeFull({ place, name, cluster, origin: 'follow', groups }, async (group) => ({
          pieces: this.#replicas[group]!.snapshot(),
          time: this.now,
        }));
        await writer.addBase(name);
      }
      if (this.now - roundAt < upkeep.everyMs) return;
      roundAt = this.now;
      await upkeep.round(NEVER);
    };
    this.archivers.push({ writer, progress, tails, tick });
    return this.archivers.at(-1)!;
  }
}
