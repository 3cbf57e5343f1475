/** A benchmark's parameters, and how the work is split among connections and threads. */
import type { Access } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import type { Implementation } from '../../runtime/native/choice.ts';
import type { Distribution } from './keys.ts';

export type Operation = 'get' | 'put' | 'del';
export const OPERATIONS: readonly Operation[] = ['get', 'put', 'del'];

/** Relative weights of the operations. */
export type Mix = Readonly<Record<Operation, number>>;

export type Wire = 'client' | 'resp';
export const WIRES: readonly Wire[] = ['client', 'resp'];

export interface Plan {
  readonly addresses: readonly Address[];
  /** Absent: no TLS and no login. */
  readonly access?: Access;
  /** Set by `--threads`. */
  readonly connections: number;
  readonly operations: number;
  /** Requests in flight on a connection. */
  readonly pipeline: number;
  readonly valueBytes: number;
  readonly mix: Mix;
  readonly keys: number;
  /** Absent: `key:`. */
  readonly keyPrefix?: string;
  readonly distribution: Distribution;
  readonly isStale: boolean;
  /** Requests per second over all connections; null: as fast as answers come. */
  readonly rate: number | null;
  readonly timeoutMs: number;
  /** Only the native load supports RESP, the Redis protocol. */
  readonly wire: Wire;
  /** The thread limit of each load generator. */
  readonly threads: Readonly<Record<Implementation, number>>;
}

/** One connection's part. */
export interface Share {
  readonly number: number;
  readonly address: Address;
  readonly operations: number;
  /** Milliseconds between two requests; null: as fast as answers come. */
  readonly intervalMs: number | null;
  /** Filling: the first of the keys that it writes, one after the other; null: not filling. */
  readonly fillFrom: number | null;
}

/** `get=50,put=50` as weights, or an error message. */
export function parseMix(text: string): Mix | string {
  const weights = new Map<Operation, number>();
  for (const part of text.split(',').map((one) => one.trim())) {
    const [, name, weight] = /^([a-z]+)=(\d{1,6})$/.exec(part) ?? [];
    const operation = OPERATIONS.find((known) => known === name);
    if (operation === undefined || weights.has(operation))
      return `"${part}" is not a weight such as get=50`;
    weights.set(operation, Number(weight));
  }
  const mix = { get: 0, put: 0, del: 0, ...Object.fromEntries(weights) };
  return mix.get + mix.put + mix.del > 0 ? mix : 'all weights are 0';
}

/** Each connection's part. Addresses are assigned round-robin. */
export function sharesOf(plan: Plan): Share[] {
  const intervalMs = plan.rate === null ? null : (1000 * plan.connections) / plan.rate;
  return fillSharesOf(plan, plan.operations).map((it) => ({ ...it, intervalMs, fillFrom: null }));
}

/** The same for writing `total` keys once. */
export function fillSharesOf({ addresses, connections, keys }: Plan, total = keys): Share[] {
  const startOf = (number: number): number => Math.floor((total * number) / connections);
  return Array.from({ length: connections }, (_, number) => ({
    number,
    address: addresses[number % addresses.length]!,
    operations: startOf(number + 1) - startOf(number),
    intervalMs: null,
    fillFrom: startOf(number),
  }));
}
