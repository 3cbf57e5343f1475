/** Bugs in the translation of Redis' protocol. */
import { mutantsOf } from './mutant.ts';

const RESP = 'src/core/protocol/resp';
const OUTCOMES = 'src/node/forwarding/outcomes.ts';

export const REDIS_MUTANTS = mutantsOf('cluster', [
  {
    id: 'RESP1',
    tier: 2,
    violates: ['LIN'],
    note: 'an unknown outcome is told as a refusal',
    edits: [
      {
        file: `${RESP}/answer.ts`,
        find: ': failureText(code);',
        replace: ": failureText(code === 'UNCERTAIN' ? 'UNAVAILABLE' : code);",
      },
    ],
  },
  {
    id: 'RESP2',
    tier: 2,
    violates: ['LIN'],
    note: 'a pipelined EXEC runs although its WATCH was refused',
    edits: [
      {
        file: `${RESP}/answer.ts`,
        find: 'if (state.watch !== null) state.watch.isBroken = true;',
        replace: '',
      },
    ],
  },
  {
    id: 'RESP3',
    tier: 2,
    violates: ['LIN'],
    note: 'a pipelined EXEC does not wait for the revisions of WATCH',
    edits: [
      { file: `${RESP}/commands/watch.ts`, find: 'call.blocks = keys.length > 0;', replace: '' },
    ],
  },
  {
    id: 'ABSENT1',
    tier: 2,
    violates: ['LIN', 'SMS'],
    note: 'the store forgets a key that came and went',
    edits: [
      {
        file: 'src/core/engine/changes.ts',
        find: 'removals.note(removalId(table.database, table.hashHigh | 0), scratch.record.revision);',
        replace: '',
      },
    ],
  },
  {
    id: 'ABSENT2',
    tier: 2,
    violates: ['LIN', 'SMS'],
    note: 'a store that loads a snapshot forgets the keys that came and went before it',
    edits: [
      {
        file: 'src/core/engine/snapshot/step.ts',
        find: '  state.removals = reader.removals;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'ABSENT3',
    tier: 2,
    violates: ['LIN'],
    note: 'EXEC asks only that a watched key is missing again',
    edits: [
      {
        file: `${RESP}/commands/watch.ts`,
        find: 'watched.revisions.set(key, rows.revision);',
        replace: 'watched.revisions.set(key, rows.revision < 2 ** 52 ? rows.revision : 0);',
      },
    ],
  },
  {
    id: 'RESP5',
    tier: 2,
    violates: ['LIVE'],
    note: 'a connection stays blocked after its blocking request has failed',
    edits: [
      {
        file: `${RESP}/answer.ts`,
        find: '    state.listing = null;\n    this.#unblock();',
        replace: '    state.listing = null;',
      },
    ],
  },
  {
    id: 'RESP6',
    tier: 2,
    violates: ['LIN'],
    note: 'a follower resends writes as soon as the term changes, before it has seen the log',
    edits: [
      {
        file: OUTCOMES,
        find: '  if (!areOutcomesKnown(route, stream)) return true;',
        replace: '  if (termOf(route) === stream.term) return true;',
      },
    ],
  },
  {
    id: 'RESP7',
    tier: 2,
    violates: ['LIN'],
    note: 'a follower resends a read although a later write of its connection has run',
    edits: [{ file: OUTCOMES, find: 'isOvertaken || ', replace: '' }],
  },
  {
    id: 'RESP8',
    tier: 2,
    violates: ['LIN'],
    note: 'a follower resends a write although it may have missed its entry',
    edits: [
      {
        file: OUTCOMES,
        find: '  for (const batch of outstanding) batch.isTracked = false;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'RESP9',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a follower misses that a snapshot replaced entries if it applies a later one first',
    edits: [
      {
        file: OUTCOMES,
        find: '  if (index !== stream.seenIndex + 1) endTracking(stream);\n',
        replace: '',
      },
    ],
  },
  {
    id: 'RESP10',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a follower misses that a snapshot replaced entries if no entry follows it',
    edits: [
      {
        file: OUTCOMES,
        find: 'route.replica?.store.appliedIndex !== stream.seenIndex || ',
        replace: '',
      },
    ],
  },
  {
    id: 'RESP11',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a refusal says LOADING although an earlier write of its pipeline has run',
    edits: [
      {
        file: 'src/node/clients/retry-words.ts',
        find: 'connection.slots.possibleWrites === 0 &&',
        replace: '',
      },
    ],
  },
  {
    id: 'RESP12',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a write in doubt is answered with LOADING',
    edits: [
      {
        file: 'src/node/clients/reply-writer.ts',
        find: 'isRetriedByClients(code) && saysLoadingTo(connection, this.#local.outage)',
        replace:
          "this.#local.outage.saysLoading && (code === 'UNCERTAIN' || isRetriedByClients(code))",
      },
    ],
  },
  {
    id: 'RESP13',
    tier: 'directed',
    violates: ['LIN'],
    note: 'a former leader refuses a write in doubt before a later term has begun',
    edits: [
      {
        file: 'src/node/routing/timeouts.ts',
        find: 'group.store.appliedTerm > term',
        replace: 'group.store.appliedTerm >= term',
      },
    ],
  },
  {
    id: 'RESP14',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a node gives up the outcomes of forwarded writes as soon as it begins to close',
    edits: [
      { file: OUTCOMES, find: 'isAboutToStop(node) &&', replace: 'node.stopping !== null &&' },
    ],
  },
  {
    id: 'RESP15',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a closing node refuses the parked part of a split write',
    edits: [
      {
        file: 'src/node/lifecycle/stopping.ts',
        find: 'if (isAboutToStop(node)) refuseAllWaiting(node);',
        replace: 'if (node.stopping !== null) refuseAllWaiting(node);',
      },
    ],
  },
  {
    id: 'RESP16',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a follower refuses Redis clients while a transfer fills its window',
    edits: [{ file: 'src/node/forwarding/to-leader.ts', find: ' && !mustWait) {', replace: ') {' }],
  },
]);
