import { describe, expect, test } from 'vitest';
import { NO_RESTART, RESTARTS } from '../../node/lifecycle/supervision.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { TestLog } from '../testing/tls.ts';
import type { Helper } from './contract.ts';
import { Supervisor } from './supervisor.ts';

class FakeListener {
  isOpen = true;
  isTaken = false;
  attempts = 0;
  readonly helper: Helper;

  constructor(policy = RESTARTS) {
    this.helper = {
      name: policy.failuresMax === 0 ? 'disk' : 'gossip',
      policy,
      isVital: policy.failuresMax === 0,
      isUp: () => this.isOpen,
      reopen: policy.failuresMax === 0 ? null : () => this.#reopen(),
      close: () => {
        this.isOpen = false;
      },
    };
  }

  async #reopen(): Promise<void> {
    this.attempts++;
    if (this.isTaken) throw Object.assign(new Error('in use'), { code: 'EADDRINUSE' });
    this.isOpen = true;
  }
}

function bench(policy = RESTARTS) {
  const listener = new FakeListener(policy);
  const clock = new ManualClock();
  const { lines, log } = new TestLog();
  const given: string[] = [];
  const supervisor = new Supervisor({
    helpers: [listener.helper],
    clock,
    chance: () => 0,
    log,
    abandoned: ({ name }, reason) => given.push(`${name}: ${reason}`),
  });
  const state = () => supervisor.statuses()[0]!.state;
  const fail = (code = 'EMFILE') =>
    supervisor.failed(listener.helper.name, Object.assign(new Error(code), { code }));
  return { listener, clock, lines, given, supervisor, state, fail };
}

describe('a helper that fails', () => {
  test('is closed and reopened after a delay, and each step is logged', async () => {
    const { listener, clock, lines, supervisor, state, fail } = bench();
    expect(state()).toBe('running');
    fail();
    expect([state(), listener.isOpen]).toEqual(['backing-off', false]);
    await clock.pass(49);
    expect(listener.attempts).toBe(0);
    await clock.pass(1);
    expect([state(), listener.attempts, listener.isOpen]).toEqual(['running', 1, true]);
    expect(supervisor.statuses()[0]).toMatchObject({ restarts: 1, lastFailure: 'EMFILE' });
    expect(lines).toMatchObject([
      { level: 'warn', event: 'helper.failed', helper: 'gossip', reason: 'EMFILE', inMs: 50 },
      { level: 'info', event: 'helper.restarted', helper: 'gossip', restarts: 1 },
    ]);
  });

  test('silently is found closed', async () => {
    const { listener, clock, state, lines } = bench();
    listener.isOpen = false;
    await clock.pass(1000);
    expect([state(), lines[0]!.reason]).toEqual(['backing-off', 'found closed']);
    await clock.pass(50);
    expect([state(), listener.isOpen]).toEqual(['running', true]);
  });

  test('counts once, whatever it reports while it is closed', async () => {
    const { clock, lines, fail } = bench();
    for (let n = 0; n < 5; n++) fail('closed');
    await clock.pass(5000);
    expect(lines.map(({ event }) => event)).toEqual(['helper.failed', 'helper.restarted']);
  });

  test('and cannot be reopened is retried with back-off, then abandoned once', async () => {
    const { listener, clock, lines, given, supervisor, state, fail } = bench();
    listener.isTaken = true;
    fail();
    await clock.pass(1550);
    expect(listener.attempts).toBe(5);
    await clock.pass(600_000);
    expect([state(), listener.attempts]).toEqual(['down', RESTARTS.failuresMax]);
    expect(given).toEqual(['gossip: EADDRINUSE']);
    expect(lines.at(-1)).toMatchObject({ level: 'error', event: 'helper.down' });
    expect(supervisor.statuses()[0]!.restarts).toBe(0);
    fail();
    expect(given.length).toBe(1);
  });

  test('after it was stopped is left alone', async () => {
    const { listener, clock, supervisor, state, fail } = bench();
    fail();
    supervisor.stop(['gossip']);
    await clock.pass(60_000);
    expect([state(), listener.attempts]).toEqual(['stopped', 0]);
  });

  test('and is stopped while it is being opened is closed again', async () => {
    const { listener, clock, supervisor, state, fail } = bench();
    fail();
    const passing = clock.pass(50);
    expect(listener.attempts).toBe(1);
    supervisor.stopAll();
    await passing;
    expect([state(), listener.isOpen]).toEqual(['stopped', false]);
  });
});

test('a disk that fails is down and is never retried', async () => {
  const { listener, clock, given, state, fail } = bench(NO_RESTART);
  fail('EIO');
  expect([state(), given]).toEqual(['down', ['disk: EIO']]);
  await clock.pass(600_000);
  expect(listener.attempts).toBe(0);
});
