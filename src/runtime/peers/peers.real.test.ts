import net from 'node:net';
import * as fc from 'fast-check';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { concatBytes } from '../../base/bytes.ts';
import { nodeId } from '../../base/units.ts';
import { PEER_FRAME_BYTES_MAX, PeerFrameWriter } from '../../core/protocol/peer-frame.ts';
import { until } from '../testing/cluster.ts';
import { freePort } from '../testing/ports.ts';
import { plainDial } from './dial.ts';
import { FrameCutter } from './frame-cutter.ts';
import { GREETING_BYTES_MAX, peerGreeting, readGreeting } from './greeting.ts';
import { encodeAnswer } from './greeting-answer.ts';
import { PeerLink } from './link.ts';
import { NameLookup } from './name-lookup.ts';

function frame(bytes: number): Uint8Array {
  const writer = new PeerFrameWriter();
  const none = new Uint8Array(16);
  writer.begin({ from: 1, to: 2, cluster: none, fromStore: none, toStore: none });
  writer.addMessage({ channel: 1, type: 1, group: 0 }, [new Uint8Array(bytes).fill(bytes)]);
  return writer.finish();
}

describe('a greeting', () => {
  const greeting = peerGreeting(nodeId(513));

  test('identifies the node once it is complete, whatever follows', () => {
    for (let bytes = 0; bytes < greeting.length; bytes++) {
      expect(readGreeting(greeting.subarray(0, bytes))).toEqual({ kind: 'more' });
    }
    const expected = { kind: 'peer', node: 513, isExpress: false, bytes: greeting.length };
    expect(readGreeting(greeting)).toEqual(expected);
    expect(readGreeting(concatBytes([greeting, frame(8)]))).toEqual(expected);
  });

  test('that is unsupported, from a client, or invalid means a client', () => {
    const changed = (at: number, byte: number): Uint8Array => {
      const bytes = greeting.slice();
      bytes[at] = byte;
      return bytes;
    };
    // In turn: magic, command, a payload too long, role, lowest version.
    for (const [at, byte] of [
      [3, 0],
      [4, 1],
      [9, 1],
      [16, 0],
      [17, 9],
    ]) {
      expect(readGreeting(changed(at!, byte!))).toEqual({ kind: 'client' });
    }
    expect(readGreeting(Uint8Array.of(71, 69, 84))).toEqual({ kind: 'client' });
  });

  test('is decided within its bound, whatever comes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 60 }), fc.nat(16), (noise, kept) => {
        const bytes = new Uint8Array(GREETING_BYTES_MAX).fill(0xff);
        bytes.set(noise);
        bytes.set(greeting.subarray(0, kept));
        expect(readGreeting(bytes).kind).not.toBe('more');
      }),
      { seed: 1, numRuns: 300 },
    );
  });
});

describe('frames', () => {
  test('come out whole however their bytes were cut', async () => {
    const frames = [frame(0), frame(1_000), frame(8), frame(70_000), frame(3)];
    const bytes = concatBytes(frames);
    const cuts = fc.array(fc.nat(bytes.length), { maxLength: 40 });
    await fc.assert(
      fc.property(cuts, (given) => {
        const taken: Uint8Array[] = [];
        const cutter = new FrameCutter((one) => taken.push(one));
        const edges = [0, ...given.sort((left, right) => left - right), bytes.length];
        for (let at = 1; at < edges.length; at++) {
          expect(cutter.push(bytes.slice(edges[at - 1], edges[at]))).toBe(true);
        }
        expect(taken.map((one) => Buffer.compare(one, frames[taken.indexOf(one)]!))).toEqual(
          frames.map(() => 0),
        );
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  test('end at the first invalid header, split or not', () => {
    const noise = new Uint8Array(200).fill(0xa9);
    for (const size of [1, 79, 80, 200]) {
      const taken: Uint8Array[] = [];
      const cutter = new FrameCutter((one) => taken.push(one));
      const bytes = concatBytes([frame(8), noise]);
      let isGood = true;
      for (let at = 0; at < bytes.length && isGood; at += size) {
        isGood = cutter.push(bytes.subarray(at, at + size));
      }
      expect([isGood, taken.length]).toEqual([false, 1]);
    }
  });
});

describe('a link', () => {
  const closings: (() => void)[] = [];
  afterEach(() => {
    for (const close of closings.splice(0)) close();
  });

  async function listen(port: number): Promise<{ server: net.Server; sockets: net.Socket[] }> {
    const sockets: net.Socket[] = [];
    const server = net.createServer((socket) => {
      sockets.push(socket);
      socket.on('error', () => {});
    });
    await new Promise<void>((resolve) => {
      server.listen(port, '127.0.0.1', resolve);
    });
    closings.push(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    return { server, sockets };
  }

  const portOf = (server: net.Server): number => (server.address() as net.AddressInfo).port;

  function dial(port: number, host = '127.0.0.1'): { link: PeerLink; changes: boolean[] } {
    const changes: boolean[] = [];
    const link = new PeerLink({
      endpoint: { id: nodeId(2), host, port, gossipPort: 1 },
      greeting: peerGreeting(nodeId(1)),
      express: { greeting: peerGreeting(nodeId(1), true), changed: () => {} },
      dial: plainDial(new NameLookup().lookup),
      tls: null,
      proving: null,
      stretch: (limitMs) => limitMs,
      vanished: () => {},
      changed: (up) => changes.push(up),
    });
    link.dial();
    closings.push(() => link.close(true));
    return { link, changes };
  }

  test('is dialled again when it breaks, and greets each time', async () => {
    const { server, sockets } = await listen(0);
    const { link, changes } = dial(portOf(server));
    await until(() => sockets.length === 1 && link.isUp);
    sockets[0]!.destroy();
    await until(() => sockets.length === 2 && link.isUp);
    expect(changes).toEqual([true, false, true]);
    const [chunk] = (await new Promise<Buffer[]>((resolve) => {
      sockets[1]!.once('data', (data: Buffer) => resolve([data]));
    })) as [Buffer];
    expect(new Uint8Array(chunk)).toEqual(peerGreeting(nodeId(1)));
  });

  const answerOf = (offersExpress: boolean): Uint8Array =>
    encodeAnswer({
      ...{ from: { node: nodeId(2), nonce: 1 }, address: null, isUnreachable: false },
      ...{
        reached: null,
        tls: 'off',
        gossipKey: null,
        keyDigest: null,
        cluster: null,
        secret: null,
        offersExpress,
      },
    });

  async function answered(offersExpress: boolean) {
    const { server, sockets } = await listen(await freePort(new Set()));
    server.on('connection', (socket) => socket.write(answerOf(offersExpress)));
    const dialled = dial(portOf(server));
    const opened = vi.spyOn(dialled.link.express, 'open');
    await until(() => (offersExpress ? dialled.link.express.socket : dialled.link.answer) !== null);
    return { server, sockets, opened, ...dialled };
  }

  test('opens no express connection to an older node', async () => {
    const { link, opened } = await answered(false);
    link.look(0);
    expect(opened).not.toHaveBeenCalled();
  });

  test('replaces a silent express connection, and keeps the main one', async () => {
    const { link, sockets, changes } = await answered(true);
    for (let n = 0; n < 5; n++) link.look(0);
    expect(link.express.socket).toBe(null);
    await until(() => link.express.socket !== null);
    expect([sockets.length, changes]).toEqual([3, [true]]);
  });

  test('with an express connection reconnects without answers, even if frames come', async () => {
    const { link, sockets } = await answered(true);
    link.send(frame(8), 0);
    link.heard();
    link.look(4_000);
    await until(() => sockets.length === 4 && link.express.socket !== null);
  });

  test('takes a peer for gone if the next dial fails too, and not after a mere reset', async () => {
    const { link, server, sockets } = await answered(false);
    sockets[0]!.resetAndDestroy();
    await until(() => link.seemsGone || (sockets.length === 2 && link.answer !== null));
    expect(link.seemsGone).toBe(false);
    server.close();
    sockets[1]!.destroy();
    await until(() => link.seemsGone);
  });

  test('finds a peer by its name', async () => {
    const { server } = await listen(0);
    const { link } = dial(portOf(server), 'localhost');
    await until(() => link.isUp);
    expect(link.remoteAddress).toBe('127.0.0.1');
  });

  test('comes up when the other node starts late', async () => {
    const port = await freePort(new Set());
    const { link, changes } = dial(port);
    link.send(frame(8), 0);
    expect([link.framesSent, link.framesDropped]).toEqual([0, 1]);
    await listen(port);
    await until(() => link.isUp);
    expect(changes).toEqual([true]);
  });

  test('drops and counts frames when its queue is full', async () => {
    const { server, sockets } = await listen(0);
    const { link } = dial(portOf(server));
    await until(() => sockets.length === 1 && link.isUp);
    sockets[0]!.pause();
    const large = frame(4 * 1024 * 1024);
    while (link.framesDropped === 0) {
      link.send(large, 0);
      expect(link.framesSent * large.length).toBeLessThan(3 * PEER_FRAME_BYTES_MAX);
    }
    expect(link.framesSent * large.length).toBeGreaterThan(PEER_FRAME_BYTES_MAX);
  });

  test('reconnects when it sends and hears nothing, and only then', async () => {
    const { server, sockets } = await listen(0);
    const { link } = dial(portOf(server));
    await until(() => sockets.length === 1 && link.isUp);
    link.look(1_000_000);
    link.send(frame(8), 0);
    link.heard();
    link.look(1_000_000);
    link.send(frame(8), 0);
    link.look(3_999);
    expect(link.isUp).toBe(true);
    link.look(4_000);
    await until(() => sockets.length === 2 && link.isUp);
  });

  test('reconnects when the peer dials us, unless it is new', async () => {
    const { server, sockets } = await listen(0);
    const { link } = dial(portOf(server));
    await until(() => sockets.length === 1 && link.isUp);
    link.called(performance.now());
    expect(link.isUp).toBe(true);
    link.called(performance.now() + 4_000);
    await until(() => sockets.length === 2 && link.isUp);
  });

  test('that reconnects as a precaution is reported down only if that fails', async () => {
    // The kernel could give a port of its own choice to another test, once it is closed.
    const { server, sockets } = await listen(await freePort(new Set()));
    const { link, changes } = dial(portOf(server));
    await until(() => sockets.length === 1 && link.isUp);
    link.send(frame(8), 0);
    link.look(4_000);
    await until(() => sockets.length === 2 && link.isUp);
    expect(changes).toEqual([true, true]);
    server.close();
    link.called(performance.now() + 4_000);
    await until(() => changes.length > 2);
    expect(changes).toEqual([true, true, false]);
  });
});

describe('names', () => {
  afterEach(() => void vi.useRealTimers());

  /** Every name but `good` times out after ten seconds. */
  function slowNames(): { names: NameLookup; asked: string[] } {
    vi.useFakeTimers();
    const asked: string[] = [];
    const names = new NameLookup((host) => {
      asked.push(host);
      if (host === 'good') return Promise.resolve([]);
      return new Promise((_, reject) => void setTimeout(reject, 10_000, new Error('EAI_AGAIN')));
    });
    return { names, asked };
  }

  test('do not wait for one that hangs, and callers of one name share its lookup', async () => {
    const { names, asked } = slowNames();
    const outcomes = Promise.allSettled(['a', 'good', 'a'].map((host) => names.resolve(host)));
    await vi.advanceTimersByTimeAsync(0);
    expect(asked).toEqual(['a', 'good']);
    await vi.runAllTimersAsync();
    const statuses = (await outcomes).map(({ status }) => status);
    expect(statuses).toEqual(['rejected', 'fulfilled', 'rejected']);
  });

  test('that have timed out take turns, which leaves a thread for the others', async () => {
    const { names, asked } = slowNames();
    const askAll = () =>
      void Promise.allSettled(['a', 'b', 'good'].map((one) => names.resolve(one)));
    askAll();
    await vi.runAllTimersAsync();
    asked.length = 0;
    askAll();
    await vi.advanceTimersByTimeAsync(9_999);
    expect(asked).toEqual(['good', 'a']);
    await vi.runAllTimersAsync();
    expect(asked).toEqual(['good', 'a', 'b']);
  });
});
