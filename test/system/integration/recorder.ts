/**
 * Records the clients' requests and replies, and checks them for linearizability.
 *
 * The file has one JSON object per line, in real-time order:
 *   {"process": "direct-2/5", "type": "invoke|ok|fail|info", "f": …, "key": …, "value": …}
 * f is get, put (value), del, cas ([expected, new]), append (text) or increment (amount). The `ok`
 * of a get has the value read, or null. `fail` means not applied, or a cas mismatch whose `value`
 * is the value found. `info` means an unknown outcome.
 *
 * A client has many requests in flight, but a process may have only one. So each request takes the
 * client's lowest free lane, and each lane is a process.
 */
import { createWriteStream, type WriteStream } from 'node:fs';
import {
  checkLinearizable,
  DEFAULT_LIMITS,
  type Verdict,
} from '../../../sim/check/linearizable/check.ts';
import { type Operation, UNKNOWN } from '../../../sim/check/linearizable/model.ts';
import { type StoreCall, storeModel } from '../../../sim/check/linearizable/store.ts';

export interface Asked {
  readonly client: string;
  readonly lane: number;
  readonly key: string;
  readonly call: StoreCall;
  readonly callAt: number;
}

export class Recorder {
  completed = 0;
  unknown = 0;
  readonly #operations: Operation<StoreCall>[] = [];
  readonly #open = new Set<Asked>();
  readonly #file: WriteStream | null;
  readonly #lanes = new Map<string, boolean[]>();
  /** The keys that have got an operation since the last check. */
  readonly #unchecked = new Set<string>();
  /** A counter is enough, because the checker needs only the order. */
  #position = 0;

  /** Null: nothing is written. */
  constructor(file: string | null) {
    this.#file = file === null ? null : createWriteStream(file);
  }

  call(client: string, key: string, call: StoreCall): Asked {
    const lanes = this.#lanesOf(client);
    const free = lanes.indexOf(false);
    const lane = free < 0 ? lanes.length : free;
    lanes[lane] = true;
    const asked = { client, lane, key, call, callAt: ++this.#position };
    this.#open.add(asked);
    this.#write(asked, 'invoke', asWritten(call));
    return asked;
  }

  answered(asked: Asked, result: string | null): void {
    this.completed++;
    this.#keep(asked, ++this.#position, result);
    const refusal = result?.startsWith('refused ') === true;
    const reported = refusal ? JSON.parse(result.slice('refused '.length)) : result;
    this.#finish(asked, refusal ? 'fail' : 'ok', reported);
  }

  /** Certainly not applied. */
  refused(asked: Asked): void {
    this.#finish(asked, 'fail', null);
  }

  lost(asked: Asked): void {
    this.unknown++;
    this.#keep(asked, UNKNOWN, null);
    this.#finish(asked, 'info', null);
  }

  /** Checks the whole history of each key with new operations. Open operations have an unknown outcome. */
  checkHistory(limitMs: number): Verdict {
    const deadline = performance.now() + limitMs;
    const expired = () => performance.now() > deadline;
    const limits = { ...DEFAULT_LIMITS, stepsMax: Number.MAX_SAFE_INTEGER, expired };
    const open = [...this.#open].flatMap((asked) => operationsOf(asked, UNKNOWN, null));
    const operations = [...this.#operations, ...open].filter(({ key }) => this.#unchecked.has(key));
    this.#unchecked.clear();
    return checkLinearizable(operations, storeModel, limits);
  }

  async close(): Promise<void> {
    for (const asked of [...this.#open]) this.lost(asked);
    await new Promise<void>((resolve) => {
      if (this.#file === null) resolve();
      else this.#file.end(resolve);
    });
  }

  #lanesOf(client: string): boolean[] {
    const known = this.#lanes.get(client);
    if (known !== undefined) return known;
    const lanes: boolean[] = [];
    this.#lanes.set(client, lanes);
    return lanes;
  }

  #keep(asked: Asked, returnAt: number, result: string | null): void {
    this.#operations.push(...operationsOf(asked, returnAt, result));
    this.#unchecked.add(asked.key);
  }

  #finish(asked: Asked, type: 'ok' | 'fail' | 'info', value: unknown): void {
    this.#write(asked, type, value);
    this.#open.delete(asked);
    this.#lanesOf(asked.client)[asked.lane] = false;
  }

  #write({ client, lane, key, call }: Asked, type: string, value: unknown): void {
    const f = NAMES[call.name] ?? call.name;
    const line = { process: `${client}/${lane}`, type, f, key, value };
    this.#file?.write(`${JSON.stringify(line)}\n`);
  }
}

/** An unanswered read carries no information, so it gives no operation. */
function operationsOf(
  asked: Asked,
  returnAt: number,
  result: string | null,
): Operation<StoreCall>[] {
  const { client: process, key, call, callAt } = asked;
  if (returnAt === UNKNOWN && call.name === 'get') return [];
  return [{ process, key, callAt, returnAt, call, result }];
}

const NAMES: Readonly<Record<string, string>> = { delete: 'del', swap: 'cas' };

function asWritten(call: StoreCall): unknown {
  switch (call.name) {
    case 'put':
    case 'append':
      return call.value;
    case 'swap':
      return [call.expected, call.value];
    case 'increment':
      return call.by;
    default:
      return null;
  }
}
