/**
 * A client of a cluster: one connection at a time, to the first address that accepts it.
 *
 * 1. A write is applied at most once. If its answer is lost it ends UNCERTAIN and is not retried.
 * 2. Two things are retried at the next address, each address once: a request that a node refused
 *    because it does not serve, and a read whose answer was lost.
 * 3. Retries keep the order of the calls. After a failure nothing is sent until every request in
 *    flight has ended. Then the failed request is sent again with all that followed it: a read that
 *    was answered already must see a retried write, too.
 * 4. A request is not retried if a later write may have been applied. It would overwrite or read
 *    that write.
 */
import { newRequestView, type RequestView } from '../core/protocol/client.ts';
import { FLAG, REQUEST } from '../core/protocol/wire.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../core/types.ts';
import { type Address, addressText } from './address.ts';
import { type Answer, refused } from './answer.ts';
import { Connection, type Lost } from './connection.ts';

export interface ClientOptions {
  readonly addresses: readonly Address[];
  /** The connect timeout, and how long a node may be silent while a request is in flight. */
  readonly timeoutMs: number;
}

export type RequestParts = Partial<RequestView> & Pick<RequestView, 'command'>;

interface Call {
  readonly view: RequestView;
  readonly resolve: (answer: Answer) => void;
  /** The client's count of failovers at which this call has tried every address. */
  readonly failoversMax: number;
  /** The answer to the latest attempt; null if the call was never sent. */
  answer: Answer | null;
}

const READS: ReadonlySet<number> = new Set([REQUEST.GET, REQUEST.PING, REQUEST.METRICS]);
const NOT_SERVING: ReadonlySet<string> = new Set([
  'UNAVAILABLE',
  'NO_LEADER',
  'NOT_LEADER',
  'QUORUM_LOST',
  'STATE_DIVERGED',
  'STORES_MISSING',
]);

export class Client {
  readonly #options: ClientOptions;
  /** Null while requests must wait. */
  #connection: Connection | null = null;
  /** A connection to a node that failed, until its last request has ended. */
  #draining: Connection | null = null;
  #unsent: Call[] = [];
  /** Ended on the draining connection, from the first call that could be retried. */
  readonly #held: Call[] = [];
  #inFlight = 0;
  /** How often the client has moved to the next address. */
  #failovers = 0;
  #isDialing = false;
  #isClosed = false;

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  /** The address that the next request goes to. */
  get address(): Address {
    const { addresses } = this.#options;
    return addresses[this.#failovers % addresses.length]!;
  }

  /** Requests are sent in the order of the calls; the caller bounds their number. Never rejects. */
  call(parts: RequestParts): Promise<Answer> {
    const view = { ...newRequestView(), ...parts };
    view.flags |= FLAG.TYPED;
    const { length } = this.#options.addresses;
    const refusal = length === 0 ? refused('UNAVAILABLE', 'no address') : checkSize(view);
    if (refusal !== null) return Promise.resolve(refusal);
    return new Promise((resolve) => {
      this.#unsent.push({ view, resolve, failoversMax: this.#failovers + length, answer: null });
      this.#advance();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#advance();
  }

  #advance(): void {
    const connection = this.#connection;
    if (this.#isClosed) {
      connection?.close();
      this.#draining?.close();
      fail(this.#unsent.splice(0), 'the client is closed');
    } else if (connection?.isOpen) {
      for (const call of this.#unsent.splice(0)) void this.#send(connection, call);
    } else if (this.#unsent.length > 0 && this.#inFlight === 0 && !this.#isDialing) {
      void this.#dial();
    }
  }

  async #send(connection: Connection, call: Call): Promise<void> {
    this.#inFlight++;
    const outcome = await connection.request(call.view);
    this.#inFlight--;
    call.answer = outcome.kind === 'lost' ? lost(call.view, outcome, connection) : outcome;
    if (this.#draining === null && (outcome.kind === 'lost' || isNotServing(outcome))) {
      this.#draining = connection;
      this.#connection = null;
      this.#failovers++;
    }
    this.#resolveOrHold(call, call.answer);
    if (this.#draining === null || this.#inFlight > 0) return;
    connection.close();
    this.#draining = null;
    this.#unsent = [...this.#held.splice(0), ...this.#unsent];
    this.#advance();
  }

  #resolveOrHold(call: Call, answer: Answer): void {
    if (mayHaveWritten(call.view, answer)) {
      for (const earlier of this.#held.splice(0)) earlier.resolve(earlier.answer!);
    }
    const canRetry = isNotServing(answer) && this.#hasAddressLeft(call);
    if (canRetry || this.#held.length > 0) this.#held.push(call);
    else call.resolve(answer);
  }

  #hasAddressLeft({ failoversMax }: Call): boolean {
    return this.#failovers < failoversMax;
  }

  async #dial(): Promise<void> {
    const reasons = new Set<string>();
    this.#isDialing = true;
    while (this.#unsent.length > 0) {
      const made = await Connection.open(this.address, this.#options.timeoutMs);
      if (typeof made !== 'string') {
        this.#connection = made;
        break;
      }
      reasons.add(`${addressText(this.address)}: ${made}`);
      this.#failovers++;
      const exhausted = this.#unsent.filter((call) => !this.#hasAddressLeft(call));
      this.#unsent = this.#unsent.filter((call) => this.#hasAddressLeft(call));
      fail(exhausted, `no node can be reached (${[...reasons].join('; ')})`);
    }
    this.#isDialing = false;
    this.#advance();
  }
}

/** Prefers a node's answer, which is more useful than a connection error. */
function fail(calls: readonly Call[], reason: string): void {
  for (const { resolve, answer } of calls) resolve(answer ?? refused('UNAVAILABLE', reason));
}

/** Checked here because a node closes the connection on a frame far beyond these limits. */
function checkSize({ key, value, expected }: RequestView): Answer | null {
  if (key.length > KEY_BYTES_MAX) {
    return refused(
      'KEY_TOO_LARGE',
      `the key has ${key.length} bytes; the limit is ${KEY_BYTES_MAX / 1024} KiB`,
    );
  }
  const bytes = Math.max(value.length, expected?.length ?? 0);
  if (bytes <= VALUE_BYTES_MAX) return null;
  return refused(
    'VALUE_TOO_LARGE',
    `the value has ${bytes} bytes; the limit is ${VALUE_BYTES_MAX / 2 ** 20} MiB`,
  );
}

function isNotServing(answer: Answer): boolean {
  return (
    answer.kind === 'refused' && answer.outcome === 'not-applied' && NOT_SERVING.has(answer.code)
  );
}

function mayHaveWritten({ command }: RequestView, answer: Answer): boolean {
  return !READS.has(command) && (answer.kind !== 'refused' || answer.outcome !== 'not-applied');
}

function lost({ command }: RequestView, { reason }: Lost, { address }: Connection): Answer {
  const detail = `${addressText(address)}: ${reason}`;
  if (READS.has(command)) return refused('UNAVAILABLE', detail);
  return refused('UNCERTAIN', `${detail}; the command may or may not have been applied`);
}
