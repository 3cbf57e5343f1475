/**
 * The knobs of a simulated world, and how a seed sets them.
 *
 * 1. This configuration and the seed fully describe a world. It is printed in full.
 * 2. Each fault class is off in about 30 % of worlds. The classes are drawn first. Every rate is
 *    drawn even if its class is off, so disabling a class changes no other draw.
 * 3. All values are integers: rates in permille or parts per million, times in microseconds.
 * 4. Knobs may change during a run, unless their comment says otherwise. The nemesis changes them,
 *    and the liveness phase turns faults off. Each disk has its own copy.
 */
import type { CrashWeights } from './disk-file.ts';
import type { Delay, Stream } from './streams.ts';

export interface PathKnobs {
  delay: Delay;
  lossPermille: number;
  duplicatePermille: number;
  /** Frames that are delivered again much later, when they are stale. */
  replayPermille: number;
  /** Messages that may overtake earlier ones. */
  reorderPermille: number;
  capacityFrames: number;
  capacityBytes: number;
}

export interface PeerKnobs {
  readonly frames: PathKnobs;
  readonly gossip: PathKnobs;
  /** Sending a longer datagram is a bug in the node. */
  readonly datagramBytesMax: number;
  /** A node's total bandwidth for frames to its peers. 0 means unlimited. */
  uplinkBytesPerMs: number;
}

export interface ClientKnobs {
  delay: Delay;
  /** Segments that are cut to at most `fragmentBytesMax`. */
  fragmentPermille: number;
  fragmentBytesMax: number;
  /** The maximum size of any segment. */
  segmentBytesMax: number;
  /** A connection's send window is one of these; drawn when it is accepted. */
  windowBytes: readonly number[];
  /** Connections whose client reads only one fragment every `slowReaderUs`. */
  slowReaderPermille: number;
  slowReaderUs: number;
  /** Connections of a crashed node that look open until `halfOpenUs` have passed. */
  halfOpenPermille: number;
  halfOpenUs: number;
  /** Fixed for a connection when it is accepted. */
  checkFrozen: boolean;
}

export interface NetKnobs {
  readonly peers: PeerKnobs;
  readonly clients: ClientKnobs;
  /** How long a node takes to notice that a link went up or down. */
  readonly linkDetection: Delay;
}

export interface DiskKnobs {
  /** Operations served at a time; 1 keeps completions in order. */
  queueDepth: number;
  latency: Delay;
  /** The latency of syncs, and of writes that include a sync. */
  syncLatency: Delay;
  bytesPerUs: number;
  capacityBytes: number;
  freeRefreshUs: number;
  readErrorPpm: number;
  writeErrorPpm: number;
  syncErrorPpm: number;
  noSpacePpm: number;
  misdirectedReadPpm: number;
  misdirectedWritePpm: number;
  crash: CrashWeights;
  /** Operations in flight at a crash that reached the disk at all. */
  inFlightKeptPermille: number;
  /** One in this many operations is checked for modified buffers. 0 disables the check. */
  frozenCheckEach: number;
}

export interface ProcessKnobs {
  /** The delay from the first input to its turn. Inputs that arrive meanwhile join the turn. */
  gather: Delay;
  /** Inputs that one turn may take. */
  turnInputsMax: number;
  /** How long a turn keeps the CPU. */
  turnCost: Delay;
  /** How late a deadline is noticed. */
  timerLateness: Delay;
  memoryBytesMax: number;
  /** Its node names the authors of commands, so that the audit trail gets records. */
  keepsTrail?: boolean;
  /** Its node may wait for a sync inside a turn. */
  syncsInTurn?: boolean;
  /** Crashes of only the process. Unsynced data stays visible in the page cache. */
  processCrashPermille: number;
  /** Peer frames and datagrams that wait for a paused node; more are lost. */
  backlogMax: number;
  /** Starts of a process that give it a reader (reader.ts). */
  readerPermille: number;
}

export interface ClockKnobs {
  /** Each node's clocks drift at a random rate up to this. */
  driftPpmMax: number;
  /** The maximum initial offset of a node's wall clock. */
  wallOffsetMsMax: number;
  /** What the wall clocks show when the world begins. */
  wallStartMs: number;
}

export interface WorldConfig {
  readonly net: NetKnobs;
  readonly disk: DiskKnobs;
  readonly process: ProcessKnobs;
  readonly clock: ClockKnobs;
}

/** The classes that a seed turns on or off as a whole. */
export const FAULT_CLASSES = [
  'delay',
  'loss',
  'duplicate',
  'reorder',
  'fragment',
  'slow-reader',
  'half-open',
  'disk-overtaking',
  'disk-read-error',
  'disk-write-error',
  'disk-sync-error',
  'disk-no-space',
  'disk-misdirected',
  'torn-crash',
  'slow-cpu',
  'process-crash',
  'clock-drift',
  'wall-offset',
  'replay',
] as const;
export type FaultClass = (typeof FAULT_CLASSES)[number];

const OFF_PERMILLE = 300;

/**
 * Draws a configuration with the classes in `without` disabled. It always makes the same draws, so
 * that classes do not affect each other.
 */
export function drawWorldConfig(stream: Stream, without: readonly string[]): WorldConfig {
  const drawn = FAULT_CLASSES.filter(() => stream.permille(OFF_PERMILLE));
  const off = new Set<string>([...drawn, ...without]);
  const when = (fault: FaultClass, rate: number): number => (off.has(fault) ? 0 : rate);
  const net = drawNet(stream, when, !off.has('delay'));
  const rest = {
    disk: drawDisk(stream, when),
    process: drawProcess(stream, when),
    clock: {
      driftPpmMax: when('clock-drift', stream.pick([20, 100, 500])),
      wallOffsetMsMax: when('wall-offset', stream.pick([5, 100, 2_000, 60_000])),
      wallStartMs: 1_700_000_000_000 + stream.below(1_000_000_000),
    },
  };
  const uplinkBytesPerMs = when('delay', stream.pick(UPLINKS_BYTES_PER_MS));
  return { ...rest, net: { ...net, peers: { ...net.peers, uplinkBytesPerMs } } };
}

/** Up to 1 Gbit/s; half of the worlds have no such bound. */
const UPLINKS_BYTES_PER_MS = [0, 0, 0, 3_000, 12_500, 125_000];

type Switch = (fault: FaultClass, rate: number) => number;

function drawNet(stream: Stream, when: Switch, isDelayed: boolean): NetKnobs {
  return {
    peers: {
      frames: drawPath(stream, when, isDelayed),
      gossip: drawPath(stream, when, isDelayed),
      datagramBytesMax: 1_400,
      // Drawn last.
      uplinkBytesPerMs: 0,
    },
    clients: drawClients(stream, when, isDelayed),
    linkDetection: { min: 100, spread: stream.pick([500, 5_000, 50_000]), max: 500_000 },
  };
}

function drawPath(stream: Stream, when: Switch, isDelayed: boolean): PathKnobs {
  return {
    delay: drawDelay(stream, isDelayed),
    lossPermille: when('loss', drawRate(stream, 300)),
    duplicatePermille: when('duplicate', drawRate(stream, 500)),
    replayPermille: when('replay', drawRate(stream, 100)),
    reorderPermille: when('reorder', drawRate(stream, 1_000)),
    capacityFrames: stream.pick([16, 128, 4_096]),
    capacityBytes: stream.pick([20, 64, 256]) * 1024 * 1024,
  };
}

function drawDelay(stream: Stream, isDelayed: boolean): Delay {
  const min = stream.between(20, 500);
  const spread = stream.pick([100, 1_000, 5_000, 20_000]);
  const max = stream.pick([20_000, 200_000, 1_000_000]);
  return isDelayed ? { min, spread, max } : { min, spread: 50, max: 1_000 };
}

/** Small rates are as likely as large ones. */
function drawRate(stream: Stream, max: number): number {
  const top = stream.pick([Math.ceil(max / 100), Math.ceil(max / 10), max]);
  return stream.between(1, top);
}

function drawClients(stream: Stream, when: Switch, isDelayed: boolean): ClientKnobs {
  return {
    delay: drawDelay(stream, isDelayed),
    fragmentPermille: when('fragment', drawRate(stream, 500)),
    fragmentBytesMax: stream.pick([1, 7, 64, 600]),
    segmentBytesMax: stream.pick([536, 1_448, 65_536]),
    windowBytes: stream.pick([[0], [4_096], [65_536], [0, 512, 65_536]]),
    slowReaderPermille: when('slow-reader', drawRate(stream, 100)),
    slowReaderUs: stream.pick([1_000, 20_000]),
    halfOpenPermille: when('half-open', drawRate(stream, 500)),
    halfOpenUs: stream.pick([300_000, 3_000_000]),
    checkFrozen: true,
  };
}

function drawDisk(stream: Stream, when: Switch): DiskKnobs {
  const isTorn = when('torn-crash', 1) > 0;
  const torn = {
    keep: stream.between(1, 10),
    drop: stream.between(1, 10),
    garble: stream.between(1, 5),
    reorder: stream.between(1, 5),
  };
  const isOvertaking = when('disk-overtaking', 1) > 0;
  const queueDepth = stream.pick([2, 4, 16]);
  const misdirected = stream.pick([20, 200]);
  return {
    queueDepth: isOvertaking ? queueDepth : 1,
    latency: { min: 5, spread: stream.pick([20, 200, 2_000]), max: 100_000 },
    syncLatency: { min: 50, spread: stream.pick([100, 1_000, 10_000]), max: 400_000 },
    bytesPerUs: stream.pick([50, 500, 3_000]),
    capacityBytes: stream.pick([256, 1_024]) * 1024 * 1024,
    freeRefreshUs: stream.pick([1_000, 100_000, 1_000_000]),
    readErrorPpm: when('disk-read-error', drawRate(stream, 2_000)),
    writeErrorPpm: when('disk-write-error', drawRate(stream, 2_000)),
    syncErrorPpm: when('disk-sync-error', drawRate(stream, 20_000)),
    noSpacePpm: when('disk-no-space', drawRate(stream, 200)),
    misdirectedReadPpm: when('disk-misdirected', misdirected),
    misdirectedWritePpm: when('disk-misdirected', misdirected),
    crash: isTorn ? torn : { keep: torn.keep, drop: torn.drop, garble: 0, reorder: 0 },
    inFlightKeptPermille: stream.pick([100, 500, 900]),
    frozenCheckEach: 4,
  };
}

const READER_PERMILLE = 800;

function drawProcess(stream: Stream, when: Switch): ProcessKnobs {
  const cost = stream.pick([50, 200, 1_000]);
  return {
    gather: { min: 0, spread: stream.pick([1, 200, 4_000, 20_000]), max: 50_000 },
    turnInputsMax: stream.pick([8, 64, 4_096, 4_096]),
    turnCost: { min: 1, spread: 10 + when('slow-cpu', cost), max: 50_000 },
    timerLateness: { min: 0, spread: stream.pick([1, 100, 1_000]), max: 20_000 },
    memoryBytesMax: 4 * 1024 * 1024 * 1024,
    processCrashPermille: when('process-crash', stream.between(100, 500)),
    backlogMax: stream.pick([256, 4_096]),
    readerPermille: READER_PERMILLE,
    syncsInTurn: true,
  };
}

/** A world with no faults and small constant delays, for scenarios that inject their own faults. */
export function calmWorldConfig(): WorldConfig {
  const delay: Delay = { min: 100, spread: 0, max: 100 };
  const path = (): PathKnobs => ({
    delay,
    lossPermille: 0,
    duplicatePermille: 0,
    replayPermille: 0,
    reorderPermille: 0,
    capacityFrames: 4_096,
    capacityBytes: 64 * 1024 * 1024,
  });
  return {
    net: {
      peers: { frames: path(), gossip: path(), datagramBytesMax: 1_400, uplinkBytesPerMs: 0 },
      clients: {
        delay,
        fragmentPermille: 0,
        fragmentBytesMax: 64,
        segmentBytesMax: 65_536,
        windowBytes: [65_536],
        slowReaderPermille: 0,
        slowReaderUs: 1_000,
        halfOpenPermille: 0,
        halfOpenUs: 1_000_000,
        checkFrozen: true,
      },
      linkDetection: delay,
    },
    disk: {
      queueDepth: 1,
      latency: { min: 20, spread: 0, max: 20 },
      syncLatency: { min: 200, spread: 0, max: 200 },
      bytesPerUs: 1_000,
      capacityBytes: 1024 * 1024 * 1024,
      freeRefreshUs: 1_000_000,
      readErrorPpm: 0,
      writeErrorPpm: 0,
      syncErrorPpm: 0,
      noSpacePpm: 0,
      misdirectedReadPpm: 0,
      misdirectedWritePpm: 0,
      crash: { keep: 1, drop: 1, garble: 0, reorder: 0 },
      inFlightKeptPermille: 500,
      frozenCheckEach: 1,
    },
    process: {
      gather: { min: 0, spread: 0, max: 0 },
      turnInputsMax: 4_096,
      turnCost: { min: 1, spread: 0, max: 1 },
      timerLateness: { min: 0, spread: 0, max: 0 },
      memoryBytesMax: 4 * 1024 * 1024 * 1024,
      processCrashPermille: 0,
      backlogMax: 10_000,
      readerPermille: 1_000,
    },
    clock: { driftPpmMax: 0, wallOffsetMsMax: 0, wallStartMs: 1_700_000_000_000 },
  };
}

/** Sets all random fault rates to zero. Delays and sizes stay. */
export function calmDisk(knobs: DiskKnobs): void {
  knobs.readErrorPpm = 0;
  knobs.writeErrorPpm = 0;
  knobs.syncErrorPpm = 0;
  knobs.noSpacePpm = 0;
  knobs.misdirectedReadPpm = 0;
  knobs.misdirectedWritePpm = 0;
}

export function calmPath(knobs: PathKnobs): void {
  knobs.lossPermille = 0;
  knobs.duplicatePermille = 0;
  knobs.replayPermille = 0;
  knobs.reorderPermille = 0;
}

export const withTrail = (world: WorldConfig): WorldConfig => ({
  ...world,
  process: { ...world.process, keepsTrail: true },
});
