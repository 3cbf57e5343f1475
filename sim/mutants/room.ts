/** Bugs of the room in memory and on the disks. */
import { mutantsOf } from './mutant.ts';

export const ROOM_MUTANTS = mutantsOf('cluster', [
  {
    id: 'ROOM1',
    tier: 'directed',
    violates: [],
    also: ['memory-bound'],
    note: 'each request may add all the room that the leader has seen, whatever is in flight',
    edits: [
      {
        file: 'src/core/engine/quota/ceilings.ts',
        find: 'if (pinnedBytes(state) + added.pinned <= topOf(current.pinned))',
        replace: 'if (added.pinned <= topOf(current.pinned))',
      },
    ],
  },
  {
    id: 'ROOM2',
    tier: 'directed',
    violates: [],
    also: ['memory-bound'],
    note: 'a node whose disk takes no more values goes on applying',
    edits: [
      {
        file: 'src/node/values/step.ts',
        find: "? 'blocked' : 'disk-full'",
        replace: "? 'disk-full' : 'disk-full'",
      },
    ],
  },
  {
    id: 'ROOM3',
    tier: 'directed',
    violates: [],
    also: ['memory-bound'],
    note: 'a ceiling refuses writes although all members have room',
    edits: [
      {
        file: 'src/node/storage/room.ts',
        find: 'bytes: ceilingOf(pinned, memoryBytes,',
        replace: 'bytes: ceilingOf(pinned, Math.min(memoryBytes, 0),',
      },
    ],
  },
]);
