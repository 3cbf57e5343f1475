/** Bugs that leave a watcher with a gap that it is not told of. */
import { mutantsOf } from './mutant.ts';

export const WATCH_MUTANTS = mutantsOf('cluster', [
  {
    id: 'WATCH1',
    tier: 2,
    violates: [],
    also: ['watch'],
    note: 'an expiry does not enter the history',
    edits: [
      {
        file: 'src/core/engine/reports.ts',
        find: 'state.history?.remove(kind,',
        replace: 'if (kind !== CHANGE.EXPIRE) state.history?.remove(kind,',
      },
    ],
  },
  {
    id: 'WATCH2',
    tier: 2,
    violates: [],
    also: ['watch'],
    note: 'the history goes on after a snapshot has replaced entries',
    edits: [
      { file: 'src/node/feeds/entries.ts', find: 'history.clear();', replace: ';' },
      {
        file: 'src/core/engine/history.ts',
        find: 'const latest = this.latest[group]!;',
        replace: `const latest = this.latest[group]!;
    if (latest !== UNKNOWN) return void (this.latest[group] = revision);`,
      },
    ],
  },
  {
    id: 'WATCH3',
    tier: 2,
    violates: [],
    also: ['watch'],
    note: 'progress is sent before the events that it covers',
    edits: [
      {
        file: 'src/node/watch/delivery.ts',
        find: 'watcher.position = interest.skip(watcher.position, history.end);',
        replace:
          'watcher.position = interest.skip(watcher.position, history.end);\n' +
          'if (watcher.wantsProgress) pushProgress(node, { ...watcher, revisions: history.latest }, 1);',
      },
    ],
  },
]);
