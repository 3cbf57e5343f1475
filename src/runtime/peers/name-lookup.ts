/**
 * Resolves peers' names, so that a name that hangs does not hold up the others.
 *
 * The system's resolver blocks a thread of Node's pool, for many seconds when no name server
 * answers. libuv gives lookups at most half the pool, two of four threads, so the disk keeps the rest.
 *
 * 1. A name has one lookup at a time; callers share its result.
 * 2. Names whose last lookup timed out take turns on one thread. That leaves one for good names.
 */
import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';

export type Resolve = (host: string) => Promise<LookupAddress[]>;

/** A lookup that fails after this long has timed out. */
const SLOW_MS = 1000;

const askSystem: Resolve = (host) => dns.promises.lookup(host, { all: true, order: 'verbatim' });

export class NameLookup {
  readonly #resolve: Resolve;
  readonly #waiting = new Map<string, Promise<LookupAddress[]>>();
  readonly #timedOut = new Set<string>();
  #lastRetry: Promise<unknown> = Promise.resolve();

  constructor(resolve: Resolve = askSystem) {
    this.#resolve = resolve;
  }

  /** As `net.connect` wants it. */
  readonly lookup: LookupFunction = (host, options, callback) => {
    this.resolve(host).then(
      (addresses) => {
        const [first] = addresses;
        if (options.all === true) callback(null, addresses);
        else callback(null, first!.address, first!.family);
      },
      (error: NodeJS.ErrnoException) => callback(error, []),
    );
  };

  resolve(host: string): Promise<LookupAddress[]> {
    const known = this.#waiting.get(host);
    if (known !== undefined) return known;
    const isRetry = this.#timedOut.delete(host);
    const lookup = isRetry ? this.#lastRetry.then(() => this.#ask(host)) : this.#ask(host);
    const answer = lookup.finally(() => this.#waiting.delete(host));
    this.#waiting.set(host, answer);
    if (isRetry) this.#lastRetry = Promise.allSettled([answer]);
    return answer;
  }

  async #ask(host: string): Promise<LookupAddress[]> {
    const startedAt = performance.now();
    try {
      return await this.#resolve(host);
    } catch (error) {
      if (performance.now() - startedAt >= SLOW_MS) this.#timedOut.add(host);
      throw error;
    }
  }
}
