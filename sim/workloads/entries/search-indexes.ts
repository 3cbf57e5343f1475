/**
 * Entries that create, alter and drop search indexes and write their keys, proposed directly at a leader.
 *
 * The indexes cover all keys with the tag `{a}`. So they also follow the hashes of combined-features.ts
 * and call-client.ts, through expiring fields, leases, scripts, RESTORE and eviction.
 *
 * The entries get no replies. The reference store checks their results, and what the indexes count
 * towards the quota after each entry. At the end of a run each store compares its indexes with its keys.
 */
import { SINCE } from '../../../src/core/capabilities.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { ringOf } from '../../../src/core/router/ring.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { bytesOf } from '../../check/reference/commands.ts';
import type { Cluster } from '../../run/cluster.ts';
import { recur } from '../../run/recur.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { proposeDrawn } from './leader-proposals.ts';

const SEARCH_EVENT = eventKind('search');
const MEAN_MS = 120;
const REQUESTS_MAX = 80;
const TAG = '{a}';
const DOCUMENTS = 8;

const CREATIONS = [
  'FT.CREATE {a}hashes PREFIX 1 {a} SCHEMA tags TAG INDEXMISSING text TEXT n NUMERIC ! TAG KEPT NUMERIC',
  'FT.CREATE {a}json ON JSON PREFIX 2 {a}doc {a}h SCHEMA $.tags AS tags TAG $.text AS text TEXT ' +
    '$.n AS n NUMERIC $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
];

/** A word in angle brackets is drawn. */
const TEMPLATES = [
  ...CREATIONS,
  ...new Array<string>(5).fill('HSET <hash> tags <tags> text <text> n <number>'),
  ...new Array<string>(4).fill('JSON.SET <json> $ <document>'),
  ...new Array<string>(4).fill('FT.TAGVALS <index> tags'),
  'HSET <hash> tags <tags>',
  'HSET <hash> n no-number',
  'HDEL <hash> text n',
  'JSON.ARRAPPEND <json> $.tags "added"',
  'JSON.DEL <json> $.v',
  'HPEXPIRE <hash> <ms> FIELDS 2 tags text',
  'HSETEX <hash> PX <ms> FIELDS 1 tags <tags>',
  'PEXPIRE <any> <ms>',
  'RENAME <any> <any>',
  'COPY <any> <any> REPLACE',
  'SET <any> plain',
  'DEL <any> <any>',
  'FT.ALIASUPDATE {a}alias <name>',
  'FT.ALTER {a}hashes SCHEMA ADD # TEXT',
];
const DROPS = ['FT.DROPINDEX <index>', 'FT.DROPINDEX {a}json DD'];
const WORDS = ['red', 'Red', 'green', 'running', 'runs', 'the', 'blue', 'x'.repeat(250)];

const some = (stream: Stream): string[] =>
  Array.from({ length: stream.below(4) }, () => stream.pick(WORDS));

const PLACEHOLDERS: Readonly<Record<string, (stream: Stream) => string>> = {
  '<hash>': (stream) => `${TAG}doc:h${stream.below(DOCUMENTS)}`,
  '<json>': (stream) => `${TAG}doc:j${stream.below(DOCUMENTS)}`,
  '<any>': (stream) => `${TAG}doc:${stream.pick(['h', 'j'])}${stream.below(DOCUMENTS)}`,
  '<name>': (stream) => TAG + stream.pick(['hashes', 'json']),
  '<index>': (stream) => TAG + stream.pick(['hashes', 'json', 'alias']),
  '<tags>': (stream) => some(stream).join(','),
  '<text>': (stream) => some(stream).join(' '),
  '<number>': (stream) => `${stream.below(9) - 4}`,
  '<ms>': (stream) => `${stream.pick([1, 20, 300])}`,
  '<document>': (stream) =>
    JSON.stringify({
      tags: some(stream),
      text: some(stream).join(' '),
      n: stream.pick([1, 2, [1, 3], null, 'no number']),
      v: [stream.below(5), 1],
    }),
};

const drawTemplate = (stream: Stream): string =>
  stream.pick(stream.permille(30) ? DROPS : TEMPLATES);

function encodeList(stream: Stream, templates: readonly string[]): Uint8Array {
  const commands = templates.map((template) => ({
    words: template.split(' ').map((word) => PLACEHOLDERS[word]?.(stream) ?? word),
  }));
  return encodeCommand({ operation: OPERATION.COMMANDS, value: encodeCommandList(commands) });
}

/** Only in clusters that form at the level of search indexes, so that other runs keep their course. */
export function startSearchIndexes(cluster: Cluster, isOver: () => boolean): void {
  const { settings } = cluster.config.node;
  if (settings.featureLevel < SINCE.search) return;
  const { scheduler, streams } = cluster.world;
  const stream = streams.stream('search');
  const group = ringOf(settings).groupOfPrefix(bytesOf(TAG));
  if (group === null) return;
  let requests = 0;
  recur({ scheduler, kind: SEARCH_EVENT, stream, meanMs: MEAN_MS }, () => {
    if (isOver() || requests === REQUESTS_MAX) return 'over';
    const drawn = Array.from({ length: stream.pick([1, 1, 2, 5]) }, () => drawTemplate(stream));
    const templates = requests % 20 === 3 ? [...CREATIONS, ...drawn] : drawn;
    if (proposeDrawn(cluster, group, () => [encodeList(stream, templates)])) requests++;
    return 'again';
  });
}
