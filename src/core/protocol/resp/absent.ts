/**
 * Commands of Redis 7.2 that may be missing here. An ACL file often denies them, so a rule can name
 * them. Any other unknown name is refused, because a mistyped denial would protect nothing.
 */
const COMMANDS =
  'asking bgrewriteaof bgsave debug failover lastsave lolwut migrate pfdebug pfselftest psync ' +
  'replconf replicaof save shutdown slaveof sync';

const SUBCOMMANDS = {
  acl: 'load',
  cluster:
    'addslots addslotsrange bumpepoch count-failure-reports countkeysinslot delslots ' +
    'delslotsrange failover flushslots forget getkeysinslot links meet ' +
    'myshardid replicate reset saveconfig set-config-epoch setslot',
  config: 'rewrite',
  memory: 'doctor malloc-stats purge',
  module: 'load loadex unload',
  object: 'idletime',
  script: 'debug',
};

export const ABSENT_COMMANDS: readonly string[] = [
  ...COMMANDS.split(' '),
  ...Object.entries(SUBCOMMANDS).flatMap(([parent, names]) =>
    names.split(' ').map((name) => `${parent}|${name}`),
  ),
];

const COPYING = /^(bgrewriteaof|bgsave|lastsave|psync|save|sync)$/i;

/** The features of Redis 8 that are left out: their commands, their name, and what to use instead. */
// biome-ignore format: a table
const LEFT_OUT: readonly (readonly [commands: RegExp, feature: string, instead: string | null])[] = [
  [/^ft\.(explain|explaincli)$/i, 'the plans of queries', 'FT.PROFILE'],
  [/^ft\.sug(add|del|get|len)$/i, 'suggestions', 'FT.SEARCH with a prefix, as in sho*'],
  [/^ft\.(spellcheck|dict(add|del|dump))$/i, 'spelling and dictionaries', 'a fuzzy word, as in %shoos%'],
  [/^_?ft\.(config|debug)$/i, 'the settings and internals of search', 'the options of each query, such as DIALECT'],
  [/^ft\.(add|safeadd|del|get|mget|drop|synadd)$/i, 'the commands of RediSearch 1', 'HSET, HGETALL, DEL, FT.DROPINDEX and FT.SYNUPDATE'],
  [/^cf\./i, 'cuckoo filters', 'a Bloom filter or a set'],
  [/^cms\./i, 'count-min sketches', 'HINCRBY'],
  [/^topk\./i, 'top-k sketches', 'ZINCRBY'],
  [/^tdigest\./i, 't-digests', 'the reducer QUANTILE of FT.AGGREGATE'],
  [/^ts\./i, 'time series', 'a stream or a sorted set'],
  [/^v(add|card|dim|emb|getattr|info|ismember|links|randmember|range|rem|setattr|sim)$/i, 'vector sets',
    'FT.CREATE with a VECTOR field'],
];

/** The error for a command of Redis that is absent on purpose, or null. Clients look for its start. */
export function absenceError(word: string): string | null {
  const start = `ERR unknown command '${word}'. APEX-KV`;
  if (COPYING.test(word)) {
    return (
      `${start} logs every write and takes snapshots by itself. ` +
      'Use kv backup for a backup, or kv export for an RDB file.'
    );
  }
  const row = LEFT_OUT.find(([commands]) => commands.test(word));
  if (row === undefined) return null;
  const [, feature, instead] = row;
  return `${start} leaves out ${feature}.${instead === null ? '' : ` Use ${instead}.`}`;
}
