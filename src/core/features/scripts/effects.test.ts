/** A replica that replays the effects of scripts must be indistinguishable from one that runs them. */

import { describe, expect, test } from 'vitest';
import { RIGHTS } from '../../../../sim/check/reference/scripts/family.ts';
import {
  drawCall,
  encodeCall,
  GROWING_CALLS,
} from '../../../../sim/workloads/draws/random-calls.ts';
import { NO_SCRIPTS } from '../../../../sim/workloads/draws/random-scripts.ts';
import { STORE_SCRIPTS } from '../../../../sim/world/scripts.ts';
import { type Stream, Streams } from '../../../../sim/world/streams.ts';
import { checkWholeStore } from '../../apply/check.ts';
import {
  bytesOf,
  type Command,
  commandsEntry,
  dump,
  Replica,
  SETTINGS,
  textOf,
} from '../../apply/testing/fixture.ts';
import { call } from '../../apply/testing/fixture-words.ts';
import type { Published } from '../../engine/messages.ts';
import { contentDigest } from '../../engine/totals.ts';
import { entryHeaderCrc } from '../../entry.ts';
import { readClasses } from '../../event-classes.ts';
import { OPERATION, type Settings } from '../../types.ts';
import { renewUses } from '../eviction/eviction.ts';
import { HotCounts } from '../eviction/hot-counts.ts';
import { areWellFormed, ENTRY_EFFECTS_BYTES_MAX } from './effects.ts';
import { EntryEffects } from './entry-effects.ts';

const NEVER_SAMPLED = 2 ** 30;

/** A replica that records its entries, or replays them from the effects that it is given. */
class Member {
  readonly replica: Replica;
  readonly effects = new EntryEffects(() => {});
  /** Of the last entry. */
  recorded = new Uint8Array(0);
  hasMismatch = false;
  #scriptWork: number[] = [];

  constructor(settings: Partial<Settings>) {
    const ran = (_args: unknown, work: number): void => void this.#scriptWork.push(work);
    const scripts = { ...STORE_SCRIPTS, ran, effects: this.effects };
    this.replica = Replica.formed(settings, { regionBytes: 1024 * 1024, scripts });
    this.replica.out.notifications = readClasses(bytesOf('KEAn')) as number;
    this.effects.isOn = true;
  }

  /** Returns all that can be seen of the entry. */
  apply(entry: Uint8Array, given: Uint8Array | null, sampleEvery = NEVER_SAMPLED) {
    const { replica, effects } = this;
    const published: Published[] = [];
    replica.out.messages = published;
    this.#scriptWork = [];
    if (given === null) effects.record();
    else effects.replay(given, entryHeaderCrc(entry), sampleEvery);
    const rows = replica.apply(entry);
    this.recorded = effects.writer.bytes.slice(0, effects.writer.used);
    this.hasMismatch = effects.hasMismatch;
    effects.endEntry();
    const { chainLow, chainHigh } = replica.state;
    const messages = published.map((it) => `${textOf(it.channel)} ${textOf(it.payload)}`);
    const digest = contentDigest(replica.state);
    return { rows, messages, chainLow, chainHigh, digest, work: this.#scriptWork };
  }
}

/** A leader, a follower that replays all that it can, and one that compares all. */
class Trio {
  readonly leader: Member;
  readonly replaying: Member;
  readonly comparing: Member;

  constructor(settings: Partial<Settings> = {}) {
    this.leader = new Member(settings);
    this.replaying = new Member(settings);
    this.comparing = new Member(settings);
  }

  entryOf(commands: readonly Command[], stamp = this.leader.replica.state.logTime): Uint8Array {
    return commandsEntry(this.leader.replica.state.appliedIndex + 1, stamp, commands);
  }

  /** Applies an entry on all three. Returns how many of its scripts were replayed. */
  apply(commands: readonly Command[], stamp?: number): number {
    const { leader, replaying, comparing } = this;
    const entry = this.entryOf(commands, stamp);
    const { replayed } = replaying.effects.counts;
    const expected = leader.apply(entry, null);
    expect(areWellFormed(leader.recorded)).toBe(true);
    expect(replaying.apply(entry, leader.recorded), textOf(entry)).toEqual(expected);
    expect(comparing.apply(entry, leader.recorded, 1)).toEqual(expected);
    expect([replaying.hasMismatch, comparing.hasMismatch]).toEqual([false, false]);
    return replaying.effects.counts.replayed - replayed;
  }
}

const evalOf = (source: string, ...words: string[]): string[] => ['EVAL', source, '0', ...words];

/** Its arguments are commands, each after its number of words. A few other numbers are orders. */
const INTERPRETER = `
  local at, replies = 1, {}
  while at <= #ARGV do
    local count = tonumber(ARGV[at])
    if count == -1 then redis.setresp(3)
    elseif count == -2 then error('half way')
    elseif count == -3 then redis.pcall('append', '{k}seen', cmsgpack.pack(replies[#replies] or 0):sub(1, 9))
    elseif count == -4 then redis.pcall('rpush', '{k}l0', math.random(1000))
    else
      replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + count))
      at = at + count
    end
    at = at + 1
  end
  return replies`;
const ORDERS = ['-1', '-2', '-3', '-3', '-4', '2 SELECT 1', '2 SELECT 0', '1 RANDOMKEY', '1 TIME'];

function drawRequest(stream: Stream, wall: number): Command {
  const setting = {
    prefix: '{k}',
    wall,
    revisions: new Map(),
    mayFlush: stream.permille(50),
    isOneGroup: true,
    scripts: NO_SCRIPTS,
    favourite: stream.permille(600) ? stream.pick(GROWING_CALLS) : null,
  };
  const drawScript = (): string[] => {
    const inside = { ...setting, isInScript: true };
    const commands = [false, true, false].flatMap((it) => drawCall(stream, inside, it).commands);
    const words = commands.flatMap((it) => [
      ...(stream.permille(150) ? stream.pick(ORDERS).split(' ') : []),
      ...[`${it.words.length}`, ...it.words],
    ]);
    return evalOf(INTERPRETER, ...words);
  };
  const scripts = { permille: 500, hasRunaways: false };
  const drawn = drawCall(stream, { ...setting, scripts }, true);
  if (stream.permille(600)) drawn.commands.length = 0;
  if (drawn.commands.length === 0 || stream.permille(500)) {
    drawn.commands.push({ database: 0, protocol: stream.pick([2, 3]), words: drawScript() });
  }
  const rights = stream.permille(150) ? stream.pick([...RIGHTS.keys()]) : '';
  return { operation: OPERATION.COMMANDS, value: encodeCall(drawn, rights) };
}

test.each([6_000, SETTINGS.quotaBytes])(
  'random scripts under a quota of %d bytes',
  (quotaBytes) => {
    const stream = new Streams(`${quotaBytes}`).stream('effects');
    const trio = new Trio({ quotaBytes });
    for (let wall = 0, n = 0; n < 300; n++, wall += stream.pick([0, 0, 1, 10, 100])) {
      const requests = Array.from({ length: stream.between(1, 3) }, () =>
        drawRequest(stream, wall),
      );
      trio.apply(requests, wall);
    }
    const { replica, effects } = trio.replaying;
    checkWholeStore(replica.state);
    expect(dump(replica.state)).toEqual(dump(trio.leader.replica.state));
    expect(effects.counts.replayed).toBeGreaterThan(250);
    expect(trio.comparing.effects.counts.compared).toBe(effects.counts.replayed);
  },
);

const SET = "redis.call('set', 'k', 'v')";

describe('a script is replayed', () => {
  test('without its reads', () => {
    const trio = new Trio();
    expect(trio.apply([call(evalOf(`redis.call('get', 'only-read') ${SET}`))])).toBe(1);
    expect(textOf(trio.leader.recorded)).toContain('setkv');
    expect(textOf(trio.leader.recorded)).not.toContain('only-read');
  });

  test('with the reads that eviction counts as uses', () => {
    const named = { ...SETTINGS.named, maxmemory: 10_000_000, maxmemoryPolicy: 'allkeys-lfu' };
    const trio = new Trio({ named } as Partial<Settings>);
    trio.apply([call('SET found 1')]);
    trio.apply([call(evalOf("redis.call('get', 'found') redis.call('get', 'missing')"))]);
    expect(textOf(trio.leader.recorded)).toContain('getfound');
    expect(textOf(trio.leader.recorded)).not.toContain('missing');
  });

  test('after it has failed half way, and as a function', () => {
    const trio = new Trio();
    expect(trio.apply([call(evalOf(`${SET} error('late')`))])).toBe(1);
    const library = `#!lua name=l\nredis.register_function('f', function() return ${SET} end)`;
    expect(trio.apply([call(['FUNCTION', 'LOAD', library]), call('FCALL f 0')])).toBe(1);
  });

  test('inside MULTI only as the last command', () => {
    const trio = new Trio();
    expect(trio.apply([call(evalOf(SET), 'GET k')])).toBe(0);
    expect(trio.apply([call(evalOf(SET), 'GET k', evalOf(SET))])).toBe(1);
  });
});

test.each([
  ['pauses', `${SET} for n = 1, 30000 do end ${SET}`],
  ['exceeds its budget', `${SET} while true do end`],
  ['does little for its bytes', "redis.call('set', 'k', ARGV[1])"],
  ['has a long reply', `${SET} return string.rep('x', 70000)`],
])('a script that %s has no effects, and the next one has', (_, source) => {
  const trio = new Trio({ scriptBudget: 400_000 });
  expect(trio.apply([call(evalOf(source, 'x'.repeat(5000))), call(evalOf(SET))])).toBe(1);
});

test('the scripts of a large entry have effects as far as these fit', () => {
  const source = "for n = 1, 40000 do end redis.call('set', 'k', ARGV[1])";
  const script = call(evalOf(source, 'x'.repeat(4000)));
  const trio = new Trio();
  trio.apply([script]);
  const fitting = Math.floor(ENTRY_EFFECTS_BYTES_MAX / trio.leader.recorded.length);
  expect(trio.apply(Array(fitting + 3).fill(script))).toBe(fitting);
});

test('a replica that counts hot keys runs Lua', () => {
  const trio = new Trio();
  renewUses(trio.replaying.replica.state, new HotCounts());
  expect(trio.apply([call(evalOf(SET))])).toBe(0);
});

test('a comparison finds each wrong byte of a write or a reply, and keeps its own result', () => {
  const trio = new Trio();
  for (const fromEnd of [1, 4, 6, 7]) {
    const entry = trio.entryOf([call(evalOf(`return ${SET}`))]);
    const expected = trio.leader.apply(entry, null);
    const { recorded } = trio.leader;
    recorded[recorded.length - fromEnd]! ^= 1;
    expect(trio.comparing.apply(entry, recorded, 1)).toEqual(expected);
    expect(trio.comparing.hasMismatch).toBe(true);
  }
});

test('effects that are cut short or have a wrong length are ill-formed', () => {
  const trio = new Trio();
  trio.apply([call(evalOf(`return ${SET}`))]);
  const { recorded } = trio.leader;
  for (let end = 1; end < recorded.length; end++) {
    expect(areWellFormed(recorded.subarray(0, end))).toBe(false);
  }
  for (const at of [0, 3, 12, 15, 16, 18, 20, 22]) {
    expect(areWellFormed(recorded.map((byte, n) => (n === at ? byte ^ 2 : byte)))).toBe(false);
  }
  expect(areWellFormed(new Uint8Array(16))).toBe(false);
});
