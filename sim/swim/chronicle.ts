/**
 * A readable log of a SWIM run: the injected faults and the members' changing views. It only
 * observes, so it does not change the digest.
 */
import type { Change, SwimEvent, SwimOut } from '../../src/core/swim/state.ts';
import type { Happening } from '../run/chronicle.ts';
import type { FaultRecord } from '../world/faults.ts';
import type { SwimMember } from './member.ts';

/** Faults of single datagrams: there are thousands of them. */
const NOISE: ReadonlySet<string> = new Set([
  'loss',
  'duplicate',
  'replay',
  'corrupt',
  'send-error',
]);

const FAULT_TEXTS: Readonly<Record<string, string>> = {
  crash: 'crashes',
  pause: 'pauses',
  slow: 'reads datagrams late',
  move: 'restarts at another address',
  drift: 'its clock drifts',
  partition: 'some members are partitioned',
  unroutable: 'sends fail between some members',
};

export class SwimChronicle {
  readonly happenings: Happening[] = [];
  readonly #epochs = new Map<number, number>();

  fault({ timeUs, kind, node, detail }: FaultRecord): void {
    // The leaving member's own step logs the leave.
    if (NOISE.has(kind) || kind === 'leave') return;
    this.say(timeUs, node, `${FAULT_TEXTS[kind] ?? kind}${detail === '' ? '' : `: ${detail}`}`);
  }

  /** `node` is 0 for an event that concerns no single member. */
  say(timeUs: number, node: number, what: string): void {
    this.happenings.push({ timeMs: Math.floor(timeUs / 1_000), node, what, target: 0 });
  }

  /** After a step of `member`. */
  afterStep(timeUs: number, member: SwimMember, event: SwimEvent, { changes }: SwimOut): void {
    const { id, epoch, address } = member;
    if (this.#epochs.get(id) !== epoch) this.say(timeUs, id, `starts at ${address}`);
    this.#epochs.set(id, epoch);
    for (const change of changes) {
      const what = change.id === id ? describeOwnChange(change, event) : describeChange(change);
      this.say(timeUs, id, what);
    }
  }
}

function describeOwnChange({ state, incarnation }: Change, event: SwimEvent): string {
  if (state === 'left') return `leaves, at incarnation ${incarnation}`;
  if (event.kind === 'join') return `joins again, at incarnation ${incarnation}`;
  return `refutes a claim about itself, at incarnation ${incarnation}`;
}

function describeChange({ id, state, incarnation }: Change): string {
  const at = `at incarnation ${incarnation}`;
  switch (state) {
    case 'alive':
      return `marks ${id} alive, ${at}`;
    case 'suspect':
      return `suspects ${id}, ${at}`;
    case 'dead':
      return `marks ${id} dead, ${at}`;
    case 'left':
      return `learns that ${id} has left, ${at}`;
    case 'forgotten':
      return `forgets ${id}`;
  }
}
