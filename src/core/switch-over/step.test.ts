/** One run against scripted answers. In sim/moves, runs overlap on real stores. */
import { describe, expect, test } from 'vitest';
import { millis } from '../../base/units.ts';
import { ELECTION_PATIENCE_MS } from './promote.ts';
import {
  type Answer,
  newSwitchOut,
  type Order,
  type Request,
  type Sighting,
  type SwitchEvent,
} from './state.ts';
import type { GroupStatus } from './status.ts';
import { switchOver } from './step.ts';

const MARK = { source: '0', history: 'old', offset: 7, database: 0 };
const FOLLOWING: GroupStatus = {
  group: 0,
  cluster: 'new',
  phase: 'following',
  attempt: 'me_1',
  count: 0,
  marks: new Map([['0', MARK]]),
  api: 'all',
  isEmpty: false,
  hasOtherMove: false,
  time: 1_800_000_000_000,
};
const tips = (writes: number, offset = MARK.offset) => [{ ...MARK, offset, writes: `${writes}` }];

interface Seen {
  now: number;
  /** The changes and tasks so far. */
  readonly done: string[];
}

/** Without an answer from the script, the target has caught up and everything succeeds. */
type Script = (request: Request, seen: Seen) => Answer | Error | undefined;

function usualAnswer(request: Request, { done }: Seen): Answer {
  if (request.kind === 'tips') return tips(0);
  if (request.kind !== 'status') return request.kind === 'change' ? true : null;
  if (request.side === 'target') return { ...FOLLOWING, group: request.group };
  const [verb, , attempt = ''] = done.findLast((it) => it.includes('SEAL'))?.split(' ') ?? [];
  return { ...FOLLOWING, cluster: 'old', phase: verb === 'SEAL' ? 'sealed' : 'none', attempt };
}

function run(order: Order, script: Script = () => undefined) {
  const groups = { source: 1, target: 2 };
  const state = switchOver.init({ order, groups, nonce: 'n', timeoutMs: 2000 });
  const [seen, notices]: [Seen, string[]] = [{ now: 0, done: [] }, []];
  for (let events: SwitchEvent[] = [{ kind: 'tick' }]; ;) {
    const out = newSwitchOut();
    for (const event of events) switchOver.step(state, event, millis(seen.now), out);
    switchOver.check(state);
    notices.push(...out.notices.map(({ kind }) => kind));
    const { outcome } = out;
    if (outcome !== null) {
      return {
        ...seen,
        notices,
        end: outcome.kind === 'refused' ? outcome.refusal.reason : outcome.kind,
      };
    }
    events = out.requests.map((asked, request) => {
      if (asked.kind === 'change') seen.done.push(asked.words.slice(1, 4).join(' '));
      if (['check', 'end-leases', 'save'].includes(asked.kind)) seen.done.push(asked.kind);
      const answer = script(asked, seen) ?? usualAnswer(asked, seen);
      return answer instanceof Error
        ? { kind: 'failure', request, cause: answer }
        : { kind: 'answer', request, answer };
    });
    if (events.length === 0) [seen.now, events] = [switchOver.deadline(state), [{ kind: 'tick' }]];
  }
}

const on =
  (kind: Request['kind'], answer: (seen: Seen) => Answer | Error): Script =>
  (request, seen) =>
    request.kind === kind ? answer(seen) : undefined;

const targetWith =
  (fields: Partial<GroupStatus>): Script =>
  (request) =>
    request.kind === 'status' ? { ...FOLLOWING, ...fields, group: request.group } : undefined;

describe('a cut-over', () => {
  const order = { kind: 'cut-over', cluster: 'old' } as const;

  test('seals, checks, claims, and opens group 0 last', () => {
    const done = ['SEAL 0 new_n0', 'check', 'CLAIM 0 new_n0', 'END 1 me_1', 'END 0 me_1'];
    expect(run(order)).toMatchObject({ end: 'done', done });
  });

  test('does not seal the source while the target is behind', () => {
    expect(
      run(
        order,
        on('tips', () => tips(0, 9)),
      ),
    ).toMatchObject({ end: 'behind', done: [] });
  });

  test('lifts its seal if the check fails', () => {
    expect(
      run(
        order,
        on('check', () => new Error('keys are missing')),
      ),
    ).toMatchObject({
      end: 'failed',
      done: ['SEAL 0 new_n0', 'check', 'UNSEAL 0 new_n0'],
      notices: ['sealed', 'unsealed'],
    });
  });

  test('does not call the source open while its seal may still arrive', () => {
    const script = on('change', ({ done }) => done.length > 1 || new Error('no answer'));
    expect(run(order, script)).toMatchObject({ end: 'failed', notices: ['maybe-sealed'] });
  });

  test('reports no success for an open cluster that has copied nothing', () => {
    const open = targetWith({ phase: 'ended', marks: new Map(), cluster: 'old' });
    expect(run(order, open).end).toBe('not-copied');
  });

  test('reports no success for a cluster that was promoted', () => {
    expect(run(order, targetWith({ phase: 'ended', attempt: 'promotion_1' })).end).toBe('promoted');
  });
});

describe('a cut-over without a seal', () => {
  const order = { kind: 'cut-over-unsealed', isForced: false } as const;
  const opened = ['check', 'END 1 me_1', 'END 0 me_1'];

  test('opens the target half a second after the last write', () => {
    const script = on('tips', ({ now }) => tips(Math.min(now, 300)));
    expect(run(order, script)).toMatchObject({ end: 'done', now: 800, done: opened });
  });

  test.each<[string, (seen: Seen) => number, string, string[]]>([
    ['all the time', ({ now }) => now, 'source-writes', []],
    ['during the check', ({ done }) => done.length, 'source-writes', ['check']],
    ['while the target opens', ({ done }) => Number(done.length > 1), 'source-wrote', opened],
  ])('fails if the source takes writes %s', (_, writes, end, done) => {
    expect(
      run(
        order,
        on('tips', (seen) => tips(writes(seen))),
      ),
    ).toMatchObject({ end, done });
  });

  const markOf = (history: string, offset: number) =>
    new Map([['0', { source: '0', history, offset, database: 0 }]]);

  test.each([
    ['this source', markOf('old', 1), 'done'],
    ['another source', markOf('other', 1), 'not-copied'],
    ['a source that was further on', markOf('old', 99), 'not-copied'],
    ['nothing', new Map(), 'not-copied'],
  ])('judges an open target that has copied %s', (_, marks, end) => {
    expect(run(order, targetWith({ phase: 'ended', marks }))).toMatchObject({ end, done: [] });
  });

  test('does not ask the source if it is forced', () => {
    expect(
      run(
        { ...order, isForced: true },
        on('tips', () => new Error('gone')),
      ).end,
    ).toBe('done');
  });
});

describe('a promotion', () => {
  const order = { kind: 'promote', isForced: false } as const;
  const serving = (...serves: boolean[]): Sighting => ({ kind: 'cluster', cluster: 'old', serves });

  test.each<[string, (seen: Seen) => Sighting]>([
    ['source-serves', ({ now }) => serving(now > 1000, now > 2000)],
    ['source-serves-partly', () => serving(false, true)],
    ['source-unclear', () => ({ kind: 'client-port' })],
    ['source-feeds', () => ({ kind: 'importer' })],
    ['source-denies', () => ({ kind: 'denial', detail: '' })],
    ['follows-other', () => ({ kind: 'cluster', cluster: 'rebuilt', serves: [true] })],
  ])('changes nothing when it ends with %s, and force overrides that', (end, sighting) => {
    expect(run(order, on('look', sighting))).toMatchObject({ end, done: [] });
    expect(run({ ...order, isForced: true }, on('look', sighting)).end).toBe('done');
  });

  test('waits for an election only if nodes answer', () => {
    expect(
      run(
        order,
        on('look', () => ({ kind: 'nothing' })),
      ),
    ).toMatchObject({ end: 'done', now: 0 });
    expect(
      run(
        order,
        on('look', () => serving(false)),
      ),
    ).toMatchObject({ end: 'done', now: ELECTION_PATIENCE_MS });
  });
});

describe('an importer', () => {
  const order = { kind: 'begin', importer: 'me', hasBegun: false } as const;

  test('does not close an empty cluster again that was opened while it ran', () => {
    const opened = targetWith({ phase: 'ended', isEmpty: true });
    expect(run({ ...order, hasBegun: true }, opened)).toMatchObject({ end: 'replaced', done: [] });
    expect(run(order, opened).end).toBe('done');
  });

  test('closes nothing if a whole move has run between its readings of two groups', () => {
    const readings: Partial<GroupStatus>[] = [
      { phase: 'ended', isEmpty: true },
      { phase: 'none', attempt: '', isEmpty: true },
    ];
    const script: Script = (...asked) =>
      targetWith(readings.shift() ?? { phase: 'ended' })(...asked);
    expect(run(order, script)).toMatchObject({ end: 'holds-keys', done: [] });
  });

  test('gives up after eight takeovers, each with a new name', () => {
    const { end, done } = run(
      order,
      on('change', () => false),
    );
    expect([end, new Set(done).size]).toEqual(['contended', 8]);
  });
});
