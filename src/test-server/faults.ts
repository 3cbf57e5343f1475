/** Chooses the fault that a command meets: one that the test has ordered, or one drawn from the seed. */
import type { Stream } from '../../sim/world/streams.ts';
import type { Command } from './dialects/dialect.ts';

/** Those that a seed can draw. */
export const FAULT_KINDS = [
  'lose-answer',
  'lose-request',
  'lose-leader',
  'expire-lock',
  'refuse',
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** Redis clients do not retry a refusal, so every program without a loop of its own would fail. */
const USUAL_KINDS = FAULT_KINDS.filter((kind) => kind !== 'refuse');

export type Fault =
  | { readonly kind: Exclude<FaultKind, 'lose-leader'> }
  | { readonly kind: 'lose-leader'; readonly isReplicated: boolean }
  | { readonly kind: 'delay'; readonly ms: number };

export interface Order {
  readonly fault: Fault;
  /** A part of the command's text, in any case. Null: any write. */
  readonly on: string | null;
  times: number;
}

type Fits = (kind: Fault['kind']) => boolean;

export const ORDERS_MAX = 1000;
/** Each seed takes one of these rates, so that both short and long tests meet faults. */
const RATES_PERMILLE = [20, 60, 150, 300];
/** Commands without a drawn fault after each one, so that a retry usually succeeds. */
const CALM_COMMANDS = 2;
/** Few writes are made under a lock, so they have a rate of their own. */
const EXPIRY_PERMILLE = 200;
const WEIGHTS: Readonly<Record<Exclude<FaultKind, 'expire-lock'>, number>> = {
  'lose-answer': 4,
  'lose-request': 2,
  'lose-leader': 1,
  refuse: 2,
};

/** `all`, `none`, or kinds with commas. Null: invalid. */
export function parseKinds(text: string): readonly FaultKind[] | null {
  const names = text.toLowerCase().split(',');
  if (names.join() === 'none') return [];
  const known: readonly string[] = [...FAULT_KINDS, 'all'];
  if (!names.every((name) => known.includes(name))) return null;
  const usual: readonly string[] = names.includes('all') ? USUAL_KINDS : [];
  return FAULT_KINDS.filter((kind) => names.includes(kind) || usual.includes(kind));
}

export class Faults {
  orders: Order[] = [];
  kinds: readonly FaultKind[];
  readonly #stream: Stream;
  readonly #ratePermille: number;
  #calmCommands = 0;

  constructor(stream: Stream, kinds: readonly FaultKind[]) {
    this.kinds = kinds;
    this.#stream = stream;
    this.#ratePermille = stream.pick(RATES_PERMILLE);
  }

  /** `holdsLock`: the command's connection does. It is asked only when that matters. */
  choose(command: Command, holdsLock: () => boolean): Fault | null {
    const fits = (kind: Fault['kind']): boolean =>
      kind === 'expire-lock' ? holdsLock() : kind !== 'refuse' || command.refuse !== null;
    return this.#ordered(command, fits) ?? this.#draw(command, fits);
  }

  #ordered({ text, isWrite }: Command, fits: Fits): Fault | null {
    const order = this.orders.find(
      ({ fault, on }) =>
        (on === null ? isWrite : text.toLowerCase().includes(on.toLowerCase())) && fits(fault.kind),
    );
    if (order === undefined) return null;
    if (--order.times === 0) this.orders.splice(this.orders.indexOf(order), 1);
    return order.fault;
  }

  #draw({ isWrite }: Command, fits: Fits): Fault | null {
    const stream = this.#stream;
    const mayExpire = isWrite && this.kinds.includes('expire-lock');
    if (mayExpire && stream.permille(EXPIRY_PERMILLE) && fits('expire-lock')) {
      return { kind: 'expire-lock' };
    }
    if (this.#calmCommands-- > 0 || !stream.permille(this.#ratePermille)) return null;
    const kinds = this.kinds
      .filter((kind) => kind !== 'expire-lock')
      .filter((kind) => (isWrite || kind !== 'lose-answer') && fits(kind));
    if (kinds.length === 0) return null;
    const kind = kinds[stream.weighted(kinds.map((each) => WEIGHTS[each]))]!;
    this.#calmCommands = CALM_COMMANDS;
    return kind === 'lose-leader' ? { kind, isReplicated: stream.permille(500) } : { kind };
  }
}
