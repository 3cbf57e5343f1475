/** The store's part of lease time. sim/scenarios/commands/lease-time.test.ts has real outages. */

import { expect, test } from 'vitest';
import type { GroupId, LogIndex, Term } from '../../base/units.ts';
import { checkWholeStore } from '../apply/check.ts';
import { GROUP, Replica } from '../apply/testing/fixture.ts';
import { reply } from '../apply/testing/fixture-words.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, sealEntry } from '../entry.ts';
import { contentDigest } from './totals.ts';

function applyEmpty(replica: Replica, term: number, stamp: number): void {
  const bytes = new Uint8Array(ENTRY_HEADER_BYTES);
  const index = (replica.state.appliedIndex + 1) as LogIndex;
  const kind = ENTRY_KIND.COMMANDS;
  sealEntry(bytes, { kind, group: GROUP as GroupId, term: term as Term, index, stamp, count: 0 });
  replica.apply(bytes);
}

test('an outage changes no record, and costs the same work with any number of leases', () => {
  const work = [1, 500].map((count) => {
    const replica = Replica.formed({ featureLevel: 5 });
    for (let n = 0; n < count; n++) reply(replica, `LEASE GRANT lease${n} 1000`);
    const { budget } = replica.state;
    const [digest, spent] = [contentDigest(replica.state), budget.spent];
    applyEmpty(replica, 2, 60_000);
    expect(contentDigest(replica.state)).toEqual(digest);
    return budget.spent - spent;
  });
  expect(work[1]).toBe(work[0]);
});

test('lease time does not advance until an entry after the no-op, also across a snapshot', () => {
  const before = Replica.formed({ featureLevel: 5 });
  reply(before, 'LEASE GRANT lease 1000');
  applyEmpty(before, 1, 400);
  applyEmpty(before, 2, 5000);
  applyEmpty(before, 2, 5000);
  const replica = before.restored();
  expect(replica.ttl('lease', 9000)).toBe('600');
  applyEmpty(replica, 2, 9000);
  expect(replica.ttl('lease', 9100)).toBe('500');
  applyEmpty(replica, 2, 9600);
  expect(replica.state.table.keys).toBe(1);
  applyEmpty(replica, 2, 9601);
  expect(replica.state.table.keys).toBe(0);
});

test('a key that changes between a lease and a string of the same size changes its clock', () => {
  const replica = Replica.formed({ featureLevel: 5 });
  for (let bytes = 1; bytes < 100; bytes += 8) {
    const value = 'v'.repeat(bytes);
    reply(replica, `LEASE GRANT a${bytes} 9000`, `SET b${bytes} ${value} PX 9000`);
    reply(replica, `SET a${bytes} ${value} PX 9000`, `DEL b${bytes}`, `LEASE GRANT b${bytes} 9000`);
  }
  checkWholeStore(replica.state);
  for (let entry = 0; entry < 5; entry++) applyEmpty(replica, 2, 20_000);
  expect([replica.state.table.keys, replica.state.table.expiringLeases]).toEqual([13, 13]);
});
