/** The reader answers reads of small hashes and sets, and leaves the others to the core. */
import { describe, expect, test } from 'vitest';
import { NARROW_LOANS } from '../../../src/node/clients/loans.ts';
import { LentClient, MISSING, PLACES, startLent } from '../lent-client.ts';
import { bulk } from '../redis-client.ts';

const FILL = ['HSET h b 1 a 2', 'SADD words 2 1 01', 'SADD numbers 10 -3 9'];
const READS = [
  ...['HGET h a', 'HGET h x', 'HGET none a', 'HMGET h a x b a', 'HMGET none a', 'HGETALL h'],
  ...['HGETALL none', 'HEXISTS h a', 'HEXISTS h x', 'SISMEMBER words 01', 'SISMEMBER none 1'],
  ...['SMEMBERS words', 'SMEMBERS numbers', 'SMEMBERS none', 'EXISTS k h none h'],
];

describe.each(PLACES)('at a %s', (place) => {
  test('the reader gives the bytes of the core, and sees every acknowledged write', () => {
    const { scenario, writer, reader } = startLent(place);
    writer.ask(...FILL);
    for (const version of [2, 3]) {
      // After another command, the rest of a pipeline is the core's.
      const expected = reader.ask(`HELLO ${version}`, ...READS).slice(1);
      reader.awaitLoan();
      expect(reader.askDirectly(...READS)).toEqual(expected);
      writer.ask(`HSET h a v${version}`);
      expect(reader.askDirectly('HGET h a')).toEqual([bulk(`v${version}`)]);
    }
    for (const read of ['HGET k a', 'HGETALL words', 'SMEMBERS h', 'GET h']) {
      reader.awaitLoan();
      expect(reader.ask(read)[0]).toMatch(/^-WRONGTYPE/);
    }
    scenario.finish();
  });

  test.each([
    ['PEXPIRE h 1500', 'HGET h a', MISSING],
    ['HPEXPIRE h 1500 FIELDS 1 a', 'HGET h a', MISSING],
    ['HPEXPIRE h 1500 FIELDS 2 a b', 'EXISTS h', ':0\r\n'],
  ])('after %s, %s finds nothing, although the log cannot remove it', (write, read, reply) => {
    const { scenario, writer, reader } = startLent(place, { electionTimeoutMs: 1_000 });
    writer.ask(...FILL, write);
    scenario.pass(1_400);
    for (const id of scenario.world.nodes) scenario.stallDisk(id, 200);
    scenario.pass(102);
    expect(reader.ask(read)).toEqual([reply]);
    scenario.finish();
  });
});

test('a loan has exactly the commands that its user may send', () => {
  const { scenario, node, writer } = startLent('sole voter');
  const nameOf = (read: string): string => read.split(' ')[0]!.toLowerCase();
  const reads = [...new Map([...READS, 'GET k', 'MGET k'].map((it) => [nameOf(it), it])).values()];
  writer.ask(...FILL, 'ACL SETUSER u reset on >p ~* -@all');
  const user = new LentClient(scenario, node);
  user.ask('AUTH u p');
  for (const allowed of reads) {
    writer.ask(`ACL SETUSER u reset on >p ~* -@all +${nameOf(allowed)}`);
    for (const read of reads.filter((it) => it !== allowed)) {
      user.awaitLoan(allowed);
      expect(user.ask(read)[0]).toMatch(/^-NOPERM/);
    }
  }
  scenario.finish();
});

test('reads of a large hash seldom make two round trips, and GET stays direct beside them', () => {
  const { scenario, writer, reader } = startLent('leader');
  writer.ask(...FILL, ['HSET', 'large', 'a', '1', 'b', 'x'.repeat(20_000)]);
  const readLarge = (): void => expect(reader.ask('HGET large a')).toEqual([bulk('1')]);
  readLarge();
  // The reader now passes even a small hash on, so it waits for no ticket.
  expect(reader.countDirect(() => reader.ask('HGET h a'))).toBe(0);
  for (let loans = 2; loans < NARROW_LOANS; loans++) {
    expect(reader.askDirectly('GET k')).toEqual([bulk('old')]);
    readLarge();
  }
  expect(reader.askDirectly('HGET h a')).toEqual([bulk('2')]);
  scenario.finish();
});

test('under a lease, a client that reads only large hashes needs no permit, and later reads directly again', () => {
  const { scenario, writer, node } = startLent('leader with a lease');
  writer.ask(...FILL, ['HSET', 'large', 'a', '1', 'b', 'x'.repeat(20_000)]);
  const { loans } = scenario.state(node).connections;
  const others = loans.borrowers;
  const client = new LentClient(scenario, node);
  client.awaitLoan('HGET h a');
  expect(loans.borrowers).toBe(others + 1);
  expect(client.ask('HGET large a')).toEqual([bulk('1')]);
  expect(loans.borrowers).toBe(others);
  client.awaitLoan('HGET h a');
  expect(loans.borrowers).toBe(others + 1);
  scenario.finish();
});
