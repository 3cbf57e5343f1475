/** Compares long runs of commands on one type with the reference store. */

import { expect, test } from 'vitest';
import { REPLIES_AT } from '../../../../sim/check/reference/command-list.ts';
import { RIGHTS } from '../../../../sim/check/reference/scripts/family.ts';
import { ReferenceStore } from '../../../../sim/check/reference/store.ts';
import { BLOOM_CALLS } from '../../../../sim/workloads/draws/calls/bloom.ts';
import { FIELD_CALLS, HASH_CALLS } from '../../../../sim/workloads/draws/calls/hashes.ts';
import { JSON_CALLS } from '../../../../sim/workloads/draws/calls/json.ts';
import { LEASE_CALLS, noteTokens } from '../../../../sim/workloads/draws/calls/leases.ts';
import { LIST_CALLS } from '../../../../sim/workloads/draws/calls/lists.ts';
import { SET_CALLS } from '../../../../sim/workloads/draws/calls/sets.ts';
import { STREAM_CALLS } from '../../../../sim/workloads/draws/calls/streams.ts';
import { ZSET_CALLS } from '../../../../sim/workloads/draws/calls/zsets.ts';
import { drawCall, encodeCall } from '../../../../sim/workloads/draws/random-calls.ts';
import { STORE_SCRIPTS as scripts } from '../../../../sim/world/scripts.ts';
import { Streams } from '../../../../sim/world/streams.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { GROUP, Replica, SETTINGS, textOf } from '../../apply/testing/fixture.ts';
import { encodeChanges } from '../../settings.ts';
import { OPERATION } from '../../types.ts';
import { logicalBytes } from '../totals.ts';

const PLAIN = { flags: 0, key: '', database: 0, session: 0, sequence: 0, lowestUnacknowledged: 0 };
const EXPIRED_PER_ENTRY = 1;
/** The second half of a run is at level 6. */
const RAISED_AT = 600;
const RAISE = {
  operation: OPERATION.SETTINGS,
  value: encodeChanges([{ name: 'featureLevel', value: 6 }]),
};
const TAKING_FIELDS = {
  ...HASH_CALLS,
  templates: HASH_CALLS.templates.filter((it) => /^H(SET|GETDEL) /.test(it)),
};

test.each([
  { favourite: TAKING_FIELDS, level: 4, wanted: [/^-ERR Unknown Redis command called/m] },
  { favourite: TAKING_FIELDS, wanted: [/^-ERR numfields should/m] },
  {
    favourite: { ...HASH_CALLS, ...FIELD_CALLS },
    wanted: [/^\*\d{3}/m, /^-ERR invalid expire time in 'h/m],
  },
  { favourite: LIST_CALLS, wanted: [/^:\d{3}/m] },
  { favourite: SET_CALLS, wanted: [/^:\d{3}/m] },
  { favourite: ZSET_CALLS, wanted: [/^\*\d{3}/m, /^,-inf/m] },
  { favourite: STREAM_CALLS, wanted: [/^-BUSYGROUP/m, /pel-count\r\n:[1-9]/] },
  { favourite: JSON_CALLS, level: 7, wanted: [/^\+ReJSON-RL/m, /e{17000}/, /^\+\{/m] },
  { favourite: LEASE_CALLS, wanted: [/^-NOLEASE Not run/m, /keys\r\n:[1-9]/] },
  { favourite: BLOOM_CALLS, level: 7, wanted: [/^-ERR non scaling/m, /filters\r\n:[3-9]/, /^#t/m] },
])('commands on keys with the letter $favourite.letter', ({ favourite, level = 5, wanted }) => {
  const stream = new Streams('1').stream(favourite.letter);
  const settings = { ...SETTINGS, featureLevel: level, groupCount: 1, scriptBudget: 100_000 };
  const replica = Replica.formed(settings, { expiredPerEntryMax: EXPIRED_PER_ENTRY, scripts });
  const reference = new ReferenceStore(settings, GROUP, EXPIRED_PER_ENTRY);
  const setting = {
    prefix: '{k}',
    revisions: new Map<string, number>(),
    mayFlush: false,
    isOneGroup: true,
    scripts: { permille: 100, hasRunaways: false },
    favourite,
  };
  let replies = '';
  for (let n = 0; n < 1_200; n++) {
    if (n === RAISED_AT && level === 5) {
      reference.beginEntry({ term: 1, stamp: reference.time });
      reference.apply({ ...PLAIN, ...RAISE, value: textOf(RAISE.value) });
      reference.endEntry();
      replica.run([RAISE]);
      expect(replica.state.settings!.featureLevel).toBe(6);
    }
    const wall = reference.time + stream.pick([0, 0, 1, 10, 100]);
    const drawn = drawCall(stream, { ...setting, wall }, true);
    const value = encodeCall({ ...drawn, conditions: [] }, stream.pick(['', '', ...RIGHTS.keys()]));
    const operation = OPERATION.COMMANDS;
    reference.beginEntry({ term: 1, stamp: wall });
    const expected = reference.apply({ ...PLAIN, operation, value: textOf(value) });
    reference.endEntry();
    noteTokens(setting.revisions, drawn, expected);
    expect(replica.one({ operation, value }, wall), JSON.stringify(drawn)).toEqual(expected);
    expect(logicalBytes(replica.state)).toBe(reference.keys.logicalBytes);
    replies += expected.value!.slice(REPLIES_AT);
  }
  checkWholeStore(replica.state);
  for (const pattern of wanted) expect(pattern.test(replies), `${pattern}`).toBe(true);
});
