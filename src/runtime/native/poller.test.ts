/** Tests when the poller releases delivered records, on a fake binding. */
import { expect, test } from 'vitest';
import { type Millis, millis } from '../../base/units.ts';
import type { NodeEvent } from '../../node/contract.ts';
import { TurnLoop } from '../turn-loop.ts';
import { type NetBinding, type PollerHandle, RECORD, ROW_NUMBERS } from './net-binding.ts';
import { NativePoller } from './poller.ts';

const CLIENT = 8;
const SLOW_CLIENT = 7;
const NO_DEADLINE: Millis = millis(Number.MAX_SAFE_INTEGER);

/** Two wake-ups: the second comes between a release and the next one that it has planned. */
class TwoWakeUps {
  #records: Float64Array = new Float64Array(0);
  #inBytes: Uint8Array = new Uint8Array(0);
  #wake: (count: number) => void = () => {};
  #releases = 0;

  readonly binding = {
    open: (
      _config: Float64Array,
      records: Float64Array,
      inBytes: Uint8Array,
      _orders: Float64Array,
      _outBytes: Uint8Array,
      onBatch: (records: number) => void,
    ) => {
      this.#records = records;
      this.#inBytes = inBytes;
      this.#wake = onBatch;
      return { brand: 'poller' } as PollerHandle;
    },
    start: () => this.#first(),
    release: () => this.#release(),
  } as unknown as NetBinding;

  #show(row: number, ...numbers: readonly number[]): void {
    this.#records.set(numbers, row * ROW_NUMBERS);
  }

  /** No turn is due for it: a client has taken some of its reply. */
  #first(): void {
    this.#show(0, RECORD.UNSENT, SLOW_CLIENT, 2000, 0);
    this.#wake(1);
  }

  /** Like the net thread, delivers new records at once, at the start of the table. */
  #release(): number {
    this.#releases++;
    if (this.#releases > 1) {
      this.#inBytes.fill(0xff);
      return 0;
    }
    this.#show(0, RECORD.UNSENT, SLOW_CLIENT, 1000, 0);
    queueMicrotask(() => {
      this.#inBytes.set([1, 2, 3, 4]);
      this.#show(1, RECORD.RECEIVED, CLIENT, 0, 4);
      this.#wake(2);
    });
    return 1;
  }
}

/** The first turn sends, and its exchange gives back reads while a release is planned. */
function returningBinding(): NetBinding {
  let tables: Parameters<NetBinding['open']>;
  const binding: Partial<NetBinding> = {
    open: (...given) => {
      tables = given;
      return { brand: 'poller' };
    },
    start: () => {
      const [, records, , , , wake] = tables;
      records.set([RECORD.CONNECTED, SLOW_CLIENT, 0, 0]);
      wake(1);
    },
    exchange: () => {
      const [, records, inBytes] = tables;
      inBytes.set([1, 2, 3, 4]);
      records.set([RECORD.RECEIVED, CLIENT, 0, 4], ROW_NUMBERS);
      return 2;
    },
    release: () => {
      tables[2].fill(0xff);
      return 0;
    },
  };
  return binding as NetBinding;
}

/** What the first turn that has received bytes sees of them. Earlier turns send. */
function seenByTurn(binding: NetBinding): Promise<number[]> {
  const poller = new NativePoller(binding, { silentMs: 1, lingerMs: 1, isThreaded: true });
  return new Promise((resolve) => {
    let bytes: Uint8Array | null = null;
    const driver = {
      input: (event: NodeEvent) => {
        if (event.kind === 'received') bytes = event.bytes;
      },
      turn: () => (bytes === null ? poller.send(CLIENT, Uint8Array.of(0)) : resolve([...bytes])),
      deadline: () => NO_DEADLINE,
    };
    const loop = new TurnLoop().drive({ driver, afterTurn: () => {}, died: () => {} });
    poller.start((kind, connection, at, size) => {
      if (kind === RECORD.CONNECTED) loop.accept({ kind: 'connected', connection, address: '' });
      if (kind !== RECORD.RECEIVED) return;
      loop.accept({ kind: 'received', connection, bytes: poller.bytes(at, size) });
    });
  });
}

test('received bytes stay valid until their turn, whenever a release was scheduled', async () => {
  expect(await seenByTurn(new TwoWakeUps().binding)).toEqual([1, 2, 3, 4]);
});

test('so do the reads that an exchange gives back', async () => {
  expect(await seenByTurn(returningBinding())).toEqual([1, 2, 3, 4]);
});
