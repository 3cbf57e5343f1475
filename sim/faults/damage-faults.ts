/**
 * Damages durable data on a disk, and restarts its node some time later.
 *
 *   claim a victim ─▶ wait until a later header confirms the log ─▶ damage ─▶ restart (may repeat)
 *
 * A few sectors get bit rot, zeros, or data from elsewhere. A long run of them models a misdirected
 * write. Or all log files vanish, and the rest of the disk stays intact. value-damage.ts damages value files.
 */

import { type GroupId, logIndex, type NodeId } from '../../src/base/units.ts';
import { comparePositions } from '../../src/core/wal/flush.ts';
import { sequenceOf, type WalState } from '../../src/core/wal/state.ts';
import type { Cluster } from '../run/cluster.ts';
import type { SimulatedDisk } from '../world/disk.ts';
import {
  type ColdSector,
  damageSector,
  drawColdSector,
  misplaceSector,
} from '../world/disk-damage.ts';
import { SECTOR_BYTES } from '../world/disk-image.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import type { Atlas } from './fault-atlas.ts';
import { loseLog } from './log-damage.ts';

const DECAY_EVENT = eventKind('decay');
const POLL_US = 20_000;
const POLLS_MAX = 150;
const ARCHIVE_PERMILLE = 500;
const MILD_PERMILLE = 700;
const LOST_LOG_PERMILLE = 200;

interface Plan {
  readonly node: NodeId;
  readonly isLog: boolean;
  readonly stream: Stream;
  pollsLeft: number;
  /** The number of the claim in the atlas. 0: none yet. */
  claim: number;
}

export class DiskDamage {
  readonly #cluster: Cluster;
  readonly #atlas: Atlas;

  readonly #isOver: () => boolean;
  /** A separate stream, so that log losses do not change the other damage. */
  readonly #losses: Stream;
  readonly #archives: Stream;

  constructor(cluster: Cluster, isOver: () => boolean) {
    this.#cluster = cluster;
    this.#isOver = isOver;
    this.#atlas = cluster.atlas;
    this.#losses = cluster.world.streams.stream('decay:lost-log');
    this.#archives = cluster.world.streams.stream('decay:archive');
  }

  inject(stream: Stream): void {
    this.#awaitClaim({
      node: stream.pick(this.#cluster.world.nodes),
      isLog: stream.permille(600),
      pollsLeft: POLLS_MAX,
      claim: 0,
      stream,
    });
  }

  /** Waits until all other stores are intact. */
  #awaitClaim(plan: Plan): void {
    plan.claim = this.#atlas.claim(plan.node);
    if (plan.claim > 0) this.#awaitConfirmed(plan, this.#cluster.node(plan.node)!.state.wal!);
    else this.#later(plan, () => this.#awaitClaim(plan));
  }

  #awaitConfirmed(plan: Plan, wal: WalState): void {
    const { durableEnd, end } = wal;
    const poll = (): void => {
      // A flush that ends beyond `end` started later, so it confirms `durableEnd`.
      const isConfirmed = comparePositions(wal.durableEnd, end) > 0;
      if (plan.isLog && !isConfirmed) {
        if (!this.#later(plan, poll)) this.#atlas.release(plan.claim);
        return;
      }
      if (this.#atlas.open(plan.claim, isConfirmed ? durableEnd : null)) this.#damage(plan);
      else {
        this.#atlas.release(plan.claim);
        this.#later(plan, () => this.#awaitClaim(plan));
      }
    };
    poll();
  }

  #later(plan: Plan, act: () => void): boolean {
    if (plan.pollsLeft-- <= 0) return false;
    this.#after(POLL_US, act);
    return true;
  }

  #damage({ node, isLog, stream, claim }: Plan): void {
    const { world } = this.#cluster;
    // Worse damage usually costs the whole store, and a dense seed has time for only a few.
    const isMild = isLog && this.#cluster.config.dense !== null && stream.permille(MILD_PERMILLE);
    if (isLog && !isMild && this.#losses.permille(LOST_LOG_PERMILLE)) {
      this.#loseLog(node);
      return;
    }
    const disk = world.disk(node);
    const { state } = this.#cluster.node(node)!;
    const wal = state.wal!;
    let damaged = 0;
    const isForeign = isLog && !isMild && stream.permille(300);
    for (let spots = isMild ? 1 : stream.between(1, 3); spots > 0; spots--) {
      const isEligible = (file: string): boolean =>
        isLog ? isSegmentOf(wal, file) : file.endsWith('.snapshot');
      const at = drawUsedSector(disk, stream, isEligible);
      if (at === null) continue;
      if (isMild) damaged += Number(damageSector(disk, at, 'value-rot', stream));
      else damaged += isForeign ? misplaceRun(disk, at, stream) : this.#damageRun(disk, at, stream);
    }
    if (damaged === 0) {
      this.#atlas.release(claim);
      return;
    }
    if (isLog) this.#readLogs(node);
    // Usually soon, because compaction may drop the damaged part of the log.
    const delayUs = stream.between(1, stream.pick([5_000, 100_000, 1_000_000]));
    this.#after(delayUs, () => this.#restart(node, stream));
  }

  /** An archive reads what has left the node's memory, so the running node meets the damage. */
  #readLogs(node: NodeId): void {
    const cluster = this.#cluster;
    if (!this.#archives.permille(ARCHIVE_PERMILLE)) return;
    const readFrom = (group: GroupId, first: number): void => {
      const range = { first: logIndex(first), entries: 1_000, bytes: 1_000_000 };
      const onRead = ({ length }: readonly Uint8Array[]): void => {
        if (length > 0) this.#after(1, () => readFrom(group, first + length));
      };
      cluster.admin(node, { kind: 'read-log', group, range, onRead });
    };
    for (const { id, raft } of cluster.node(node)!.state.groups)
      readFrom(id, raft.log.baseIndex + 1);
  }

  #loseLog(node: NodeId): void {
    const { world } = this.#cluster;
    world.process(node).crash('power');
    loseLog(world.disk(node));
    this.#after(this.#losses.between(1, 500_000), () => world.process(node).start());
  }

  /** Sometimes restarts the node again before it has repaired the damage. */
  #restart(node: NodeId, stream: Stream): void {
    const process = this.#cluster.world.process(node);
    process.crash(process.drawCrashKind());
    this.#after(stream.between(1, 500_000), () => {
      process.start();
      if (!stream.permille(300)) return;
      this.#after(stream.between(1, 50_000), () => {
        if (this.#atlas.mayHoldDamage(node)) this.#restart(node, stream);
      });
    });
  }

  /** Returns the number of damaged sectors. */
  #damageRun(disk: SimulatedDisk, at: ColdSector, stream: Stream): number {
    const kind = stream.pick(['bit-rot', 'value-rot', 'value-rot', 'zeroed-sector'] as const);
    const sectors = kind === 'zeroed-sector' ? stream.pick([1, 1, 2, 16]) : 1;
    let damaged = 0;
    for (let sector = 0; sector < sectors; sector++) {
      const target = { file: at.file, offset: at.offset + sector * SECTOR_BYTES };
      if (damageSector(disk, target, kind, stream)) damaged++;
    }
    return damaged;
  }

  #after(delayUs: number, act: () => void): void {
    this.#cluster.world.scheduler.after(delayUs, DECAY_EVENT, 0, () => {
      if (!this.#isOver()) act();
    });
  }
}

/** Damages a sector of a file other than the log. False: no sector may be damaged. */
export function damageFile(disk: SimulatedDisk, stream: Stream, name: string): boolean {
  const at = drawUsedSector(disk, stream, (file) => file === name);
  return at !== null && damageSector(disk, at, 'bit-rot', stream);
}

/** Overwrites a run of log sectors with another part of the log. Returns their number. */
function misplaceRun(disk: SimulatedDisk, at: ColdSector, stream: Stream): number {
  const source = drawUsedSector(disk, stream, (file) => sequenceOf(file) > 0);
  const blocks = stream.pick([1, 1, 2, 4]);
  // Most misdirected writes are whole blocks, so the result looks valid.
  const unit = stream.permille(700) ? BLOCK_BYTES : SECTOR_BYTES;
  if (source === null) return 0;
  const from = source.offset - (source.offset % unit);
  const to = at.offset - (at.offset % unit);
  let damaged = 0;
  for (let offset = 0; offset < BLOCK_BYTES * blocks; offset += SECTOR_BYTES) {
    const target = { file: at.file, offset: to + offset };
    if (misplaceSector(disk, { file: source.file, offset: from + offset }, target)) damaged++;
  }
  return damaged;
}

const BLOCK_BYTES = 4_096;
const DRAWS_MAX = 10;

/** Prefers a sector with data, because a log's last blocks are mostly padding. */
function drawUsedSector(
  disk: SimulatedDisk,
  stream: Stream,
  isEligible: (file: string) => boolean,
): ColdSector | null {
  for (let draw = 1; ; draw++) {
    const at = drawColdSector(disk, stream, isEligible);
    if (at === null || draw === DRAWS_MAX) return at;
    const bytes = disk.find(at.file)!.read(at.offset, SECTOR_BYTES, true);
    if (bytes?.some((byte) => byte !== 0) === true) return at;
  }
}

/** Damage to a segment that the log has freed would have no effect. */
function isSegmentOf(wal: WalState, file: string): boolean {
  return sequenceOf(file) > 0 && wal.segments.some((segment) => segment.file === file);
}
