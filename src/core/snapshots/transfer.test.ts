/** Whole transfers between nodes, over good and bad networks. */
import { describe, expect, test } from 'vitest';
import { logIndex, term } from '../../base/units.ts';
import { type Chunk, decodeChunk, encodeAnswer, MESSAGE_TYPE } from './message.ts';
import { bodyOf, contentOf, member, metaAt, SMALL, TestNode } from './testing/node.ts';
import { LOSSY, RELIABLE, TestWorld } from './testing/world.ts';

const INDEX = 7;
const CONTENT = contentOf(INDEX, 6_000);

function worldWith(
  options: { seed?: number; network?: typeof RELIABLE; config?: typeof SMALL } = {},
) {
  const { seed = 1, network = RELIABLE, config = SMALL } = options;
  const world = new TestWorld(seed, network, config);
  world.at(1).node.save(INDEX, CONTENT);
  return world;
}

const chunksOf = (world: TestWorld): Chunk[] =>
  world.posted
    .filter(({ type }) => type === MESSAGE_TYPE.CHUNK)
    .map(({ body }) => decodeChunk(body)!);

describe('a transfer', () => {
  test('copies the file and its configuration to a lagging node, byte for byte', () => {
    const world = worldWith();
    world.serve([2], () => world.isInstalled(2));
    expect(world.at(2).content).toEqual(CONTENT);
    expect(world.sent).toEqual([{ to: member(2), index: INDEX, isInstalled: true }]);
    const { node } = world.at(2);
    expect(node.state.files[0]!.header!.meta).toEqual(metaAt(INDEX));
    expect(node.names().length).toBe(1);
    const sizes = new Set(chunksOf(world).map(({ data }) => data.length));
    expect(Math.max(...sizes)).toBe(SMALL.chunkBytesMax);
  });

  test('survives loss, duplication and reordering, with several receivers at once', () => {
    for (let seed = 1; seed <= 25; seed++) {
      const world = worldWith({ seed, network: LOSSY });
      const targets = [2, 3, 4];
      world.serve(targets, () => targets.every((id) => world.isInstalled(id)), 200_000);
      for (const id of targets) expect(world.at(id).content).toEqual(CONTENT);
    }
  });

  test('waits for a disk that is slower than the answer timeout', () => {
    const world = worldWith({ config: { ...SMALL, chunkBytesMax: 2_000, windowBytesMax: 2_000 } });
    const sender = world.at(1);
    const isDone = (): boolean => {
      sender.diskPerTick = world.now % (2 * SMALL.resendMs) === 0 ? 1 : 0;
      return world.isInstalled(2);
    };
    world.serve([2], isDone);
    expect(world.at(2).content).toEqual(CONTENT);
  });

  test('restarts when the receiver has lost its data (S13)', () => {
    for (let seed = 1; seed <= 12; seed++) {
      const world = worldWith({ seed, network: seed % 2 === 0 ? LOSSY : RELIABLE });
      const half = (): boolean => (world.at(2).node.state.receiving?.acceptedBytes ?? 0) > 2_000;
      world.serve([2], half);
      const before = world.posted.length;
      world.crash(2, 0);
      world.serve([2], () => world.isInstalled(2));
      expect(world.at(2).content).toEqual(CONTENT);
      const again = world.posted.slice(before).filter(({ type }) => type === MESSAGE_TYPE.CHUNK);
      expect(again.some(({ body }) => decodeChunk(body)!.offset === 0)).toBe(true);
    }
  });

  test('resumes at the offset of the receiver after the sender restarts', () => {
    const world = worldWith();
    const half = (): boolean => (world.at(2).node.state.receiving?.acceptedBytes ?? 0) > 3_000;
    world.serve([2], half);
    world.crash(1, INDEX);
    const before = chunksOf(world).length;
    world.serve([2], () => world.isInstalled(2));
    expect(world.at(2).content).toEqual(CONTENT);
    const bytes = chunksOf(world)
      .slice(before)
      .reduce((sum, { data }) => sum + data.length, 0);
    expect(bytes).toBeLessThan(4_000);
  });

  test('survives a crash of either side at any moment', () => {
    for (let seed = 1; seed <= 20; seed++) {
      const world = worldWith({ seed, network: LOSSY });
      let crashes = 0;
      const isDone = (): boolean => {
        if (crashes < 4 && world.now > 0 && world.now % 170 === 0) {
          crashes++;
          if ((seed + crashes) % 2 === 0) world.crash(1, INDEX);
          else world.crash(2, world.at(2).commitIndex);
        }
        return world.isInstalled(2);
      };
      world.serve([2], isDone, 200_000);
      expect(world.at(2).content).toEqual(CONTENT);
    }
  });

  test('keeps its file when a newer one is saved, and frees it at the end', () => {
    const world = worldWith();
    const { node } = world.at(1);
    world.serve([2], () => world.posted.length > 20);
    node.save(9, contentOf(9, 500));
    node.release(9);
    expect(node.state.files.map(({ index }) => index)).toEqual([INDEX, 9]);
    world.serve([2], () => world.isInstalled(2));
    expect(world.at(2).content).toEqual(CONTENT);
    node.settle();
    expect(node.state.files.map(({ index }) => index)).toEqual([9]);
    expect(node.names().length).toBe(1);
    world.serve([3], () => world.isInstalled(3));
    expect(world.at(3).content).toEqual(contentOf(9, 500));
  });

  test('stays within the window and the buffer limit', () => {
    const world = worldWith({ config: { ...SMALL, bufferBytesMax: 256, windowBytesMax: 1_024 } });
    world.at(2).diskPerTick = 1;
    let largest = 0;
    world.serve([2], () => {
      const { node } = world.at(2);
      largest = Math.max(largest, node.state.incoming.tempFile?.queuedBytes ?? 0);
      return world.isInstalled(2);
    });
    expect(largest).toBeGreaterThan(0);
    expect(largest).toBeLessThanOrEqual(256);
    expect(world.at(2).content).toEqual(CONTENT);
  });

  test('resends one window for one lost chunk', () => {
    const network = { ...RELIABLE, delayMsMax: 1 };
    const whole = worldWith({ network });
    whole.serve([2], () => whole.isInstalled(2));
    const world = worldWith({ network });
    world.serve([2], () => chunksOf(world).length > 20);
    const lost = world.packets.findIndex(({ type }) => type === MESSAGE_TYPE.CHUNK);
    world.packets.splice(lost, 1);
    world.serve([2], () => world.isInstalled(2));
    const extra = chunksOf(world).length - chunksOf(whole).length;
    expect(extra).toBeLessThanOrEqual(SMALL.windowBytesMax / SMALL.chunkBytesMax);
  });

  test('rewinds once despite stale answers', () => {
    const node = new TestNode(1);
    node.open(0);
    node.save(INDEX, CONTENT);
    let chunks = 0;
    node.observe = (out) => {
      chunks += out.messages.length;
    };
    node.send(member(2));
    node.settle();
    expect(chunks).toBe(4);
    const { fileCrc } = node.state.files[0]!.header!;
    const { round } = node.state.transfers[0]!;
    const index = logIndex(INDEX);
    const body = bodyOf(encodeAnswer({ index, fileCrc, offset: 128, round, verdict: 'wanted' }));
    const answer = { kind: 'message', from: member(2), type: MESSAGE_TYPE.ANSWER, body } as const;
    for (let repeat = 0; repeat < 3; repeat++) {
      node.step({ ...answer, commitIndex: index, term: term(3) });
      node.settle();
      expect(chunks).toBe(8);
    }
  });

  test.each([
    ['stalls for a while', 1_000, 1_500],
    ['delivers no chunk before the resend', 160, 0],
  ])('resends little over a slow link that %s', (_, bytesPerSecond, stalledMs) => {
    const world = worldWith({ network: { ...RELIABLE, bytesPerMs: bytesPerSecond / 1_000 } });
    world.serve([2], () => world.now >= 2_000);
    world.stall(stalledMs);
    world.serve([2], () => world.isInstalled(2), 600_000);
    const sentBytes = chunksOf(world).reduce((sum, { data }) => sum + data.length, 0);
    expect(sentBytes).toBeLessThan(CONTENT.length + 6 * SMALL.windowBytesMax);
  });

  test('survives the loss of all messages in flight', () => {
    const world = worldWith();
    world.serve([2], () => chunksOf(world).length > 20);
    for (let tick = 0; tick < 20; tick++) {
      world.packets = [];
      world.tick();
    }
    const from = world.now;
    world.serve([2], () => world.isInstalled(2));
    expect(world.now - from).toBeLessThan(SMALL.answerTimeoutMs / 2);
    expect(world.sent.length).toBe(1);
  });
});

describe('a sender', () => {
  test('abandons dead receivers, and serves the others meanwhile and afterwards (O77)', () => {
    const world = worldWith({ config: { ...SMALL, sendsMax: 1 } });
    world.at(2).isUp = false;
    world.serve([2, 3], () => world.isInstalled(3));
    expect(world.sent[0]).toEqual({ to: member(2), index: INDEX, isInstalled: false });
    expect(world.now).toBeLessThan(SMALL.answerTimeoutMs * 2);
    world.at(2).isUp = true;
    world.serve([2], () => world.isInstalled(2));
    expect(world.at(2).content).toEqual(CONTENT);
  });

  test('queues an abandoned transfer behind those not yet started', () => {
    const world = worldWith({ config: { ...SMALL, sendsMax: 1 } });
    world.at(2).isUp = false;
    world.at(3).isUp = false;
    world.serve([2, 3, 4], () => world.isInstalled(4), SMALL.answerTimeoutMs * 2 + 3_000);
    expect(world.at(4).content).toEqual(CONTENT);
  });

  test('abandons a receiver that answers without progress', () => {
    const world = worldWith({ config: { ...SMALL, stallMs: 3_000 } });
    world.at(2).diskPerTick = 0;
    world.serve([2], () => world.sent.length > 0);
    expect(world.sent).toEqual([{ to: member(2), index: INDEX, isInstalled: false }]);
    expect(world.now).toBeLessThan(6_000);
  });

  test('waits for a receiver that verifies and loads slowly, despite newer snapshots', () => {
    const world = worldWith({ config: { ...SMALL, stallMs: 3_000 } });
    const { node } = world.at(1);
    let newest = INDEX;
    const isDone = (): boolean => {
      world.at(2).diskPerTick = world.now % 500 === 0 ? 1 : 0;
      if (world.now % 15_000 === 0 && world.now > 0) {
        newest++;
        node.save(newest, contentOf(newest, 6_000));
        node.release(newest);
      }
      return world.isInstalled(2);
    };
    world.serve([2], isDone, 300_000);
    expect(newest).toBeGreaterThan(INDEX);
    expect(world.sent).toEqual([{ to: member(2), index: INDEX, isInstalled: true }]);
  });

  test.each(['verifies', 'loads'])(
    'abandons a receiver that gets stuck while it %s the file',
    (what) => {
      const world = worldWith({ config: { ...SMALL, stallMs: 3_000 } });
      const { node } = world.at(2);
      const isThere = (): boolean => {
        const scan = what === 'loads' ? node.state.load?.scan : node.state.incoming.tempFile?.scan;
        return (scan?.readBytes ?? 0) > 0;
      };
      node.disk.isHeld = ({ kind }) => kind === 'read' && isThere();
      world.serve([2], () => world.sent.length > 0);
      expect(isThere()).toBe(true);
      expect(world.sent).toEqual([{ to: member(2), index: INDEX, isInstalled: false }]);
      expect(world.now).toBeLessThan(3_000 + 2 * SMALL.answerTimeoutMs);
    },
  );

  test('cancels all transfers when it steps down', () => {
    const world = worldWith();
    world.serve([2], () => world.posted.length > 10);
    const { node } = world.at(1);
    node.step({ kind: 'cancel-sends' });
    world.packets = [];
    const before = chunksOf(world).length;
    for (let tick = 0; tick < 200; tick++) world.tick();
    expect(chunksOf(world).length).toBe(before);
    expect(world.sent).toEqual([]);
  });

  test('has nothing to send before it has a whole snapshot', () => {
    const world = new TestWorld(1);
    world.ask([2]);
    expect(world.at(1).node.state.transfers).toEqual([]);
  });

  test('does not send a damaged file, and requests a new snapshot', () => {
    const world = worldWith();
    const { node } = world.at(1);
    const complaints: number[] = [];
    const handleOutbox = node.observe;
    node.observe = (out) => {
      if (out.damaged > 0) complaints.push(out.damaged);
      handleOutbox(out);
    };
    node.disk.damage('snapshot-1-0000000000000007.snapshot', (bytes) => {
      bytes[3_000]! ^= 64;
      return bytes;
    });
    world.serve([2], () => complaints.length > 40);
    expect(world.sent).toEqual([{ to: member(2), index: INDEX, isInstalled: false }]);
    expect(world.at(2).content).toBe(null);
    node.save(8, contentOf(8, 400));
    world.serve([2], () => world.isInstalled(2));
    expect(world.at(2).content).toEqual(contentOf(8, 400));
  });

  test('learns at once that the snapshot is obsolete (E34)', () => {
    const world = worldWith();
    world.at(2).commitIndex = logIndex(INDEX);
    world.serve([2], () => world.isInstalled(2), 500);
    expect(world.at(2).node.names()).toEqual([]);
  });

  test('of an older term is refused', () => {
    const world = worldWith();
    world.at(2).currentTerm = 4;
    world.serve([2], () => world.sent.length > 0, 500);
    expect(world.sent[0]!.isInstalled).toBe(false);
    expect(world.at(2).node.names()).toEqual([]);
    const before = chunksOf(world).length;
    const rested = world.now + SMALL.retryMs - 100;
    world.serve([2], () => world.now >= rested);
    expect(chunksOf(world).length).toBe(before);
    world.serve([2], () => chunksOf(world).length > before, 500);
  });
});
