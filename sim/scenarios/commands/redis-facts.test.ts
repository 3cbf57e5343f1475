/** Replies that Redis 7.2.11 gives. Each character of the file is one byte. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

interface Step {
  readonly send?: readonly string[];
  readonly raw?: string;
  readonly reply?: string;
  /** 2: a second connection sends it. */
  readonly conn?: number;
  readonly sleep_ms?: number;
  readonly closes?: boolean;
}

interface Fact {
  readonly note: string;
  readonly proto: number;
  readonly steps: readonly Step[];
}

const FACTS: Fact[] = readFileSync(new URL('testdata/redis-facts.jsonl', import.meta.url), 'utf8')
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line));

test.each(['leader', 'follower'])('a %s gives the replies that Redis gives', (role) => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((native) => native.remove('k'));
  const node = role === 'leader' ? scenario.awaitLeader() : scenario.follower();
  const second = new ScriptedRedisClient(scenario, scenario.others(node)[0]!);
  for (const { note, proto, steps } of FACTS) {
    const first = new ScriptedRedisClient(scenario, node);
    first.ask('FLUSHALL', `HELLO ${proto}`);
    for (const { send, raw, reply, conn, sleep_ms, closes = false } of steps) {
      if (send !== undefined)
        expect((conn === 2 ? second : first).ask(send), note).toEqual([reply]);
      if (sleep_ms !== undefined) scenario.pass(sleep_ms);
      if (raw === undefined) continue;
      first.sendRaw(raw);
      scenario.pass(300);
      expect([first.texts().join(''), first.isClosed], note).toEqual([reply, closes]);
    }
    first.connection.close(false);
  }
  scenario.finish();
});
