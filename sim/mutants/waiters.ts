/** Bugs that lose an element of a queue, or leave a client waiting beside one. */
import { mutantsOf } from './mutant.ts';

const IN_WIDE_SEEDS = mutantsOf('cluster', [
  {
    id: 'BL1',
    tier: 'directed',
    violates: [],
    also: ['delivery'],
    note: 'what was popped for a client that has gone is not put back',
    edits: [
      {
        file: 'src/node/waiters/attempts.ts',
        find: "if (kind === 'pop' && !isHeld) returns.add(waiter, queue.route, outcome);",
        replace: '',
      },
    ],
  },
  {
    id: 'BL3',
    tier: 2,
    violates: [],
    also: ['delivery'],
    note: "the newest waiter's pop is sent behind a push, and not the oldest's",
    edits: [
      {
        file: 'src/node/waiters/pushes.ts',
        find: 'of queue.waiters)',
        replace: 'of [...queue.waiters].reverse())',
      },
    ],
  },
  {
    id: 'BL4',
    tier: 'directed',
    violates: [],
    also: ['delivery'],
    note: 'the error of a pop that was sent behind a failed push ends the wait',
    edits: [
      {
        file: 'src/node/waiters/attempts.ts',
        find: 'isEarly && hasFailed(outcome)',
        replace: 'false',
      },
    ],
  },
  {
    id: 'BL5',
    tier: 'directed',
    violates: [],
    also: ['delivery'],
    note: 'a worker that waits again trusts a stale replica',
    edits: [
      {
        file: 'src/node/waiters/assumptions.ts',
        find: 'if (hasLed || hasCaughtUp)',
        replace: 'if (hasLed || isQuiet)',
      },
    ],
  },
  {
    id: 'BL6',
    tier: 'directed',
    violates: [],
    also: ['internal'],
    note: 'a pop that finds no room counts as blocked, although its client has gone',
    edits: [
      {
        file: 'src/node/waiters/attempts.ts',
        find: '!waiter.isOver && lacksRoom(outcome)',
        replace: 'lacksRoom(outcome)',
      },
    ],
  },
  {
    id: 'HELD1',
    tier: 2,
    violates: [],
    also: ['delivery'],
    note: 'the leader forgets the held pops of a dead node instead of returning them',
    edits: [
      {
        file: 'src/node/redelivery/overdue.ts',
        find: "['REDELIVER', 'RETURN',",
        replace: "['REDELIVER', 'CONFIRM',",
      },
    ],
  },
  {
    id: 'HELD2',
    tier: 'directed',
    violates: [],
    also: ['delivery'],
    note: 'any later input counts as proof of a reply, also from a client that pipelines',
    edits: [
      {
        file: 'src/node/redelivery/receipts.ts',
        find: ' || now < this.#sendsAheadUntil',
        replace: '',
      },
    ],
  },
  {
    id: 'HELD3',
    tier: 'directed',
    violates: [],
    also: ['delivery'],
    note: 'a timeout counts as proof of a reply, whatever the kernel reports',
    edits: [
      {
        file: 'src/node/redelivery/receipts.ts',
        find: 'const acknowledgedBytes = sentBytes - bytes;',
        replace: 'const acknowledgedBytes = sentBytes + 0 * bytes;',
      },
    ],
  },
]);

const IN_DENSE_SEEDS = mutantsOf('dense', [
  {
    id: 'PUSH1',
    tier: 2,
    violates: [],
    also: ['delivery'],
    note: "a scheduler's next request counts as proof of its job, even if that push is refused",
    edits: [
      {
        file: 'src/node/redelivery/receipts.ts',
        find: 'if (isScript(pop)) {',
        replace: 'if (false) {',
      },
    ],
  },
  {
    id: 'IDLE1',
    tier: 2,
    violates: [],
    also: ['delivery'],
    note: "a reset shows an unread reply for so long that a proxy's idle timeout returns a job",
    edits: [
      {
        file: 'src/node/redelivery/receipts.ts',
        find: 'const EVIDENCE_SHARE = 2.5;',
        replace: 'const EVIDENCE_SHARE = 5.5;',
      },
    ],
  },
]);

export const WAITER_MUTANTS = [...IN_WIDE_SEEDS, ...IN_DENSE_SEEDS];
