/** Run it once, on the commit that releases a feature level: node test/released-levels/record.ts */
import { BLOOM_CALLS } from '../../sim/workloads/draws/calls/bloom.ts';
import { FIELD_CALLS } from '../../sim/workloads/draws/calls/hashes.ts';
import { JSON_CALLS } from '../../sim/workloads/draws/calls/json.ts';
import { TEMPLATES } from '../../sim/workloads/draws/random-calls.ts';
import { FEATURE_LEVEL_MAX } from '../../src/core/capabilities.ts';
import { CATALOG_GROUP, type Settings } from '../../src/core/types.ts';
import { RandomCommands } from '../system/redis/random-commands.ts';
import { RandomScripts } from '../system/redis/random-scripts.ts';
import {
  fullerSearch,
  heldPops,
  memoryLimits,
  watchedAbsence,
  wholePages,
} from './directed-requests.ts';
import {
  changedLibrary,
  exactExpiry,
  inPieces,
  leanRemovals,
  lostValues,
  oversizedDocuments,
  stagedWords,
  underCeilings,
} from './level-9-requests.ts';
import {
  digestOf,
  newStore,
  type Request,
  rowsUpTo,
  type Series,
  writeRecording,
} from './recording.ts';
import {
  analysedWords,
  calls,
  type Drawn,
  etcdUsers,
  etcdWrites,
  evictions,
  following,
  functions,
  growingCalls,
  lone,
  longScripts,
  maybeInScript,
  names,
  type Round,
  restoring,
  searches,
  standingBy,
  steps,
  stream,
} from './requests.ts';

const level = FEATURE_LEVEL_MAX;
const START_MS = 1_800_000_000_000;
const DUMP_CALLS = { templates: TEMPLATES.filter((it) => /^(DUMP|RESTORE)/.test(it)) };

function series(
  name: string,
  own: Partial<Settings>,
  rounds: number,
  draw: (round: Round) => Drawn[],
): Series {
  const settings = { featureLevel: level, scriptBudget: 1_000_000, ...own };
  const apply = newStore(settings, CATALOG_GROUP);
  const requests: Request[] = [];
  const digests: string[] = [];
  for (let round = 0, stamp = START_MS, revision = 0; round < rounds; round++) {
    stamp += stream.pick([0, 0, 1, 10, 100]);
    for (const drawn of draw({ stamp, revision })) {
      const request = { stamp, ...drawn };
      const outcome = apply(request);
      revision = Math.max(revision, outcome.revision);
      requests.push(request);
      digests.push(digestOf(outcome));
    }
  }
  return { name, settings, group: CATALOG_GROUP, requests, digests };
}

const plain = (commands: RandomCommands) => () =>
  commands.data().map((words) => lone(maybeInScript(words)));
const scripts = new RandomScripts(1);

writeRecording(level, {
  rows: rowsUpTo(level),
  series: [
    series('valid and invalid commands', {}, 6_000, plain(new RandomCommands(1, level))),
    series("Valkey's commands", {}, 1_000, plain(new RandomCommands(1, level, 'Valkey'))),
    series("Redis 8's commands", {}, 3_000, plain(new RandomCommands(1, level, 'Redis 8'))),
    series('transactions of commands', {}, 2_000, calls),
    series('a small quota', { quotaBytes: 3_000 }, 500, calls),
    series('large collections', {}, 600, growingCalls),
    series('native transactions', {}, 600, steps),
    series('Lua', {}, 500, () => [lone(scripts.next())]),
    series('every name in a script', {}, 1, names),
    series('long scripts', { scriptBudget: 200_000 }, 1, longScripts),
    series('functions', {}, 500, functions),
    series('expiring fields', {}, 1_000, (round) => calls(round, { favourite: FIELD_CALLS })),
    series('DUMP and RESTORE', {}, 400, (round) => calls(round, { favourite: DUMP_CALLS })),
    series("etcd's writes", {}, 3_000, etcdWrites),
    series("etcd's writes under a small quota", { quotaBytes: 20_000 }, 800, etcdWrites),
    series('eviction', {}, 400, evictions),
    series('following', {}, 15, following),
    series('a restore and the audit trail', {}, 1, restoring),
    series("a standby's report, settings, and going back", {}, 1, standingBy),
    series("etcd's users and roles", {}, 1, etcdUsers),
    series('JSON documents', {}, 1_000, (round) => calls(round, { favourite: JSON_CALLS })),
    series('Bloom filters', {}, 500, (round) => calls(round, { favourite: BLOOM_CALLS })),
    series('search indexes', {}, 600, searches),
    series('the words of an index', {}, 1, analysedWords),
    series('held pops', {}, 1, heldPops),
    series('watched absence', {}, 3, watchedAbsence),
    series('languages, synonyms and hybrid searches', {}, 1, fullerSearch),
    series('whole pages', {}, 1, wholePages),
    series('limits on memory', {}, 1, memoryLimits),
    series('the hash of a new cluster', { hasOwnSecrets: true }, 1_000, calls),
    series('values in pieces', {}, 1_500, inPieces),
    series('staged words', {}, 1, stagedWords),
    series('ceilings', {}, 1_000, underCeilings),
    series('lost values', {}, 2, lostValues),
    series('removals and searches in collections', {}, 1, leanRemovals),
    series('oversized documents', {}, 1, oversizedDocuments),
    series('EXPIRE with GT and LT', {}, 1, exactExpiry),
    series('a function that changes its library', {}, 1, changedLibrary),
  ],
});
