import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { toHex } from '../../base/bytes.ts';
import { logIndex, millis, nodeId, type StoreId } from '../../base/units.ts';
import type { Configuration, Member } from '../types.ts';
import { decodeChain, encodeChain, HASH_TYPE } from './codec.ts';
import {
  type ChainAt,
  type HashesEvent,
  type HashesOut,
  isConfirmed,
  newHashesOut,
} from './state.ts';
import { hashes } from './step.ts';

const member = (id: number): Member => ({
  id: nodeId(id),
  store: `${id}`.repeat(32) as StoreId,
});
const at = (index: number, low: number): ChainAt => ({ index: logIndex(index), low, high: 0 });
const voting = (...ids: number[]): Configuration => ({
  voters: ids.map(member),
  outgoing: [],
  learners: [],
});

/** Node 1, leading or following. */
class Bench {
  readonly state = hashes.init({ self: member(1), askMs: 100 });
  now = 0;
  configuration: Configuration;

  constructor(configuration: Configuration = voting(1, 2, 3)) {
    this.configuration = configuration;
  }

  step(event: HashesEvent): HashesOut {
    const out = newHashesOut();
    hashes.step(this.state, event, millis(this.now), out);
    hashes.check(this.state);
    return out;
  }

  ask(applied: ChainAt | null): HashesOut {
    this.now += 100;
    return this.step({ kind: 'tick', applied, configuration: this.configuration });
  }

  hear(type: number, from: number, chain: ChainAt, applied: ChainAt | null = null): HashesOut {
    const { configuration } = this;
    return this.step({ kind: 'message', type, from: member(from), chain, applied, configuration });
  }

  answer(from: number, chain: ChainAt): HashesOut {
    return this.hear(HASH_TYPE.ANSWER, from, chain);
  }

  requestCheck(chain: ChainAt, leader: number | null): HashesOut {
    return this.step({
      kind: 'early-check',
      chain,
      leader: leader === null ? null : member(leader),
    });
  }

  /** The confirmed index and the disputed index. */
  standing(): [number, number] {
    const { confirmed, disputedIndex } = this.state;
    return [confirmed?.index ?? 0, disputedIndex];
  }
}

const sentMessages = ({ messages }: HashesOut): string[] =>
  messages.map(({ to, type, chain }) => `${type} to ${to.id}: ${chain.low} at ${chain.index}`);

describe('a leader', () => {
  test('asks every member about its applied index, and does not repeat a decided check', () => {
    const bench = new Bench();
    expect(sentMessages(bench.ask(at(7, 5)))).toEqual(['1 to 2: 5 at 7', '1 to 3: 5 at 7']);
    bench.answer(2, at(7, 5));
    expect(bench.ask(at(7, 5)).messages).toEqual([]);
    expect(bench.ask(at(8, 6)).messages.length).toBe(2);
  });

  test('asks silent members again until there is a majority', () => {
    const bench = new Bench(voting(1, 2, 3, 4));
    bench.ask(at(7, 5));
    bench.answer(2, at(7, 5));
    expect(sentMessages(bench.ask(at(7, 5)))).toEqual(['1 to 3: 5 at 7', '1 to 4: 5 at 7']);
    bench.answer(3, at(7, 5));
    expect(bench.ask(at(7, 5)).messages).toEqual([]);
  });

  test('starts a new check if its chain changed at the same index', () => {
    const bench = new Bench();
    bench.ask(at(7, 5));
    bench.answer(2, at(7, 5));
    expect(sentMessages(bench.ask(at(7, 6)))).toEqual(['1 to 2: 6 at 7', '1 to 3: 6 at 7']);
  });

  test('asks at once when a replica reports an index beyond the last check', () => {
    const bench = new Bench();
    bench.ask(at(7, 5));
    const { configuration } = bench;
    const tick = { kind: 'tick', applied: at(9, 6), configuration } as const;
    expect(bench.step(tick).messages).toEqual([]);
    expect(bench.answer(2, at(9, 6)).messages).toEqual([]);
    expect(bench.step(tick).messages.length).toBe(2);
  });

  test('does not ask while its chain is not comparable', () => {
    expect(new Bench().ask(null).messages).toEqual([]);
  });

  test('sends the verdict once to every responder, including late ones', () => {
    const bench = new Bench();
    bench.ask(at(7, 5));
    for (const id of [2, 3]) {
      const out = bench.answer(id, at(7, 5));
      expect([sentMessages(out), out.minority, out.mismatches]).toEqual([
        [`3 to ${id}: 5 at 7`],
        null,
        0,
      ]);
      expect(bench.answer(id, at(7, 5)).messages).toEqual([]);
    }
  });

  test('sends no verdict before there is a majority', () => {
    const bench = new Bench();
    bench.ask(at(7, 5));
    expect(bench.answer(2, at(7, 9)).messages).toEqual([]);
    expect(sentMessages(bench.answer(3, at(7, 5)))).toEqual(['3 to 2: 5 at 7', '3 to 3: 5 at 7']);
  });

  test('is disputed from the first differing response until a majority confirms it', () => {
    const bench = new Bench();
    bench.ask(at(7, 5));
    expect(bench.standing()).toEqual([0, 0]);
    bench.answer(2, at(7, 9));
    expect(bench.standing()).toEqual([0, 7]);
    bench.ask(at(8, 6));
    expect(bench.standing()).toEqual([0, 7]);
    bench.answer(3, at(8, 6));
    expect(bench.standing()).toEqual([8, 0]);
    bench.answer(2, at(8, 10));
    expect(bench.standing()).toEqual([8, 0]);
  });

  test('that is the only voter is its own majority, and checks its learners', () => {
    const bench = new Bench({ ...voting(1), learners: [member(2)] });
    expect(sentMessages(bench.ask(at(7, 5)))).toEqual(['1 to 2: 5 at 7']);
    expect(bench.standing()).toEqual([7, 0]);
    expect(sentMessages(bench.answer(2, at(7, 9)))).toEqual(['3 to 2: 5 at 7']);
  });

  test('yields to a majority with a different state', () => {
    const bench = new Bench();
    bench.ask(at(7, 5));
    expect(bench.answer(2, at(7, 9)).minority).toBe(null);
    const out = bench.answer(3, at(7, 9));
    expect(out.minority).toEqual(at(7, 9));
    expect(out.mismatches).toBe(1);
  });

  test('does not count two of five as a majority when others are silent', () => {
    const bench = new Bench(voting(1, 2, 3, 4, 5));
    bench.ask(at(7, 5));
    bench.answer(2, at(7, 5));
    expect(bench.answer(3, at(7, 9)).messages).toEqual([]);
    expect(bench.state.tiedIndex).toBe(0);
  });

  test('needs both majorities of a joint configuration', () => {
    const bench = new Bench({ ...voting(1, 2, 3), outgoing: [4, 5, 6].map(member) });
    bench.ask(at(7, 5));
    expect(bench.answer(4, at(7, 9)).messages).toEqual([]);
    expect(bench.answer(2, at(7, 5)).messages).toEqual([]);
    expect(bench.answer(5, at(7, 5)).messages).toEqual([]);
    expect(bench.standing()).toEqual([0, 7]);
    expect(sentMessages(bench.answer(6, at(7, 5)))[0]).toBe('3 to 4: 5 at 7');
    expect(bench.standing()).toEqual([7, 0]);
  });

  test('counts a tie once, and until a majority is found', () => {
    const bench = new Bench(voting(1, 2));
    bench.ask(at(7, 5));
    expect(bench.answer(2, at(7, 9)).mismatches).toBe(1);
    expect(bench.state.tiedIndex).toBe(7);
    expect(bench.answer(2, at(7, 9)).mismatches).toBe(0);
    bench.ask(at(8, 6));
    expect(bench.state.tiedIndex).toBe(7);
    bench.answer(2, at(8, 6));
    expect(bench.state.tiedIndex).toBe(0);
  });

  test('ignores duplicate responses and responses to an older check', () => {
    const bench = new Bench(voting(1, 2, 3, 4, 5));
    bench.ask(at(7, 5));
    bench.answer(2, at(7, 9));
    bench.answer(2, at(7, 9));
    bench.answer(3, at(6, 9));
    expect(bench.state.hashCheck!.responses.length).toBe(2);
  });

  test('drops its check when it steps down', () => {
    const bench = new Bench(voting(1, 2));
    bench.ask(at(7, 5));
    bench.answer(2, at(7, 9));
    bench.step({ kind: 'deposed' });
    expect(bench.state.tiedIndex).toBe(0);
    expect(bench.answer(2, at(7, 9)).mismatches).toBe(0);
  });
});

describe('a replica', () => {
  test('responds at once if it is at the index', () => {
    const out = new Bench().hear(HASH_TYPE.CHAIN, 2, at(7, 5), at(7, 9));
    expect(sentMessages(out)).toEqual(['2 to 2: 9 at 7']);
    expect(out.minority).toBe(null);
  });

  test('that is behind responds once, when it reaches the index', () => {
    const bench = new Bench();
    expect(bench.hear(HASH_TYPE.CHAIN, 2, at(7, 5), at(6, 4)).messages).toEqual([]);
    expect(bench.step({ kind: 'applied', chain: at(6, 4) }).messages).toEqual([]);
    expect(sentMessages(bench.step({ kind: 'applied', chain: at(7, 5) }))).toEqual([
      '2 to 2: 5 at 7',
    ]);
    expect(bench.step({ kind: 'applied', chain: at(7, 5) }).messages).toEqual([]);
  });

  test('is silent if it has passed the index or its chain is not comparable', () => {
    const bench = new Bench();
    expect(bench.hear(HASH_TYPE.CHAIN, 2, at(7, 5), at(8, 4)).messages).toEqual([]);
    expect(bench.hear(HASH_TYPE.CHAIN, 2, at(9, 5), null).messages).toEqual([]);
  });

  test('is put in the minority only by a verdict on its own response', () => {
    const bench = new Bench();
    bench.hear(HASH_TYPE.CHAIN, 2, at(7, 5), at(7, 9));
    expect(bench.hear(HASH_TYPE.VERDICT, 2, at(6, 5)).minority).toBe(null);
    expect(bench.hear(HASH_TYPE.VERDICT, 2, at(7, 9)).minority).toBe(null);
    const out = bench.hear(HASH_TYPE.VERDICT, 2, at(7, 5));
    expect([out.minority, out.mismatches]).toEqual([at(7, 5), 1]);
  });

  test('knows from the verdict how far its state is confirmed', () => {
    const bench = new Bench();
    bench.hear(HASH_TYPE.CHAIN, 2, at(7, 5), at(7, 5));
    expect(bench.standing()).toEqual([0, 0]);
    bench.hear(HASH_TYPE.VERDICT, 2, at(7, 5));
    expect(bench.standing()).toEqual([7, 0]);
  });

  test('is disputed by a leader with a different chain, until a majority confirms it', () => {
    const bench = new Bench();
    bench.hear(HASH_TYPE.CHAIN, 2, at(7, 9), at(7, 5));
    expect(bench.standing()).toEqual([0, 7]);
    bench.hear(HASH_TYPE.VERDICT, 2, at(7, 5));
    expect(bench.standing()).toEqual([7, 0]);
  });

  test('that wants an early check sends its chain to the leader without a request', () => {
    const bench = new Bench();
    expect(sentMessages(bench.requestCheck(at(7, 5), 2))).toEqual(['2 to 2: 5 at 7']);
    expect(bench.requestCheck(at(7, 5), null).messages).toEqual([]);
  });

  test('treats an installed state as confirmed, and ignores verdicts on the old one', () => {
    const bench = new Bench();
    bench.hear(HASH_TYPE.CHAIN, 2, at(9, 5), at(9, 7));
    bench.step({ kind: 'installed', chain: at(8, 4) });
    expect(bench.standing()).toEqual([8, 0]);
    expect(bench.hear(HASH_TYPE.VERDICT, 2, at(9, 5)).minority).toBe(null);
  });

  test('is confirmed for all earlier indices, but not for later changes', () => {
    const { state } = new Bench();
    state.confirmed = at(7, 5);
    const chains = [at(6, 1), at(7, 5), at(7, 6), at(8, 7)];
    expect(chains.map((chain) => isConfirmed(state, chain))).toEqual([true, true, false, false]);
  });
});

describe('a chain on the wire', () => {
  test('is the bytes that docs/internals/protocol/peers.md shows', () => {
    const url = new URL('../../../docs/internals/protocol/peers.md', import.meta.url);
    const shown = /```chain\n([^`]*)```/.exec(readFileSync(url, 'utf8'))![1]!.replaceAll(/\s/g, '');
    const chain = { index: logIndex(300), low: 0x0123_4567, high: 0x89ab_cdef };
    expect(toHex(encodeChain(chain))).toBe(shown);
    expect(decodeChain(encodeChain(chain))).toEqual(chain);
  });

  test('is rejected if it is truncated or out of range', () => {
    expect(decodeChain(new Uint8Array(15))).toBe(null);
    expect(decodeChain(new Uint8Array(16).fill(0xff))).toBe(null);
  });
});
