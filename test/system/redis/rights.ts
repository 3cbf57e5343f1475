/**
 * Random rules and commands get the same verdict from ACL DRYRUN here and in Redis 7.2, apart from
 * the differences in docs/reference/security.md. Each of those is a function below.
 */
import assert from 'node:assert/strict';
import { newPrng, nextBelow, type Prng } from '../../../src/base/prng.ts';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { MODULE_CATEGORIES } from '../../../src/core/access/categories.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import type { AnyCommand } from '../../../src/core/protocol/resp/local.ts';
import { COMMANDS } from '../../../src/core/protocol/resp/table.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect, referenceRedis, withRedis } from '../harness/redis-server.ts';

const USER = 'compared';
const COMMANDS_PER_USER = 100;
const NAMES = ['a:1', 'a:2', 'b:1', 'c'];
const KEY_RULES = ['~*', '~*', 'allkeys', '~a:* ~c', '~a:1 ~b:*', '~b*', 'resetkeys'];
const SPLIT_KEY_RULES = ['%R~*', '%W~*', '%R~* %W~a:*', '%W~a:* %RW~b:* %R~c'];
const CHANNEL_RULES = ['&*', '&*', 'allchannels', '&a:* &c', '&b:1', 'resetchannels'];

const FUNCTION_CHANGES = ['function|load', 'function|delete', 'function|flush', 'function|restore'];
/** Commands that Redis has in a category, and this server has not. */
const OUTSIDE: Readonly<Record<string, readonly string[]>> = {
  dangerous: ['sort', 'sort_ro', 'restore', 'restore-asking'],
  write: FUNCTION_CHANGES,
  connection: ['client|list', 'client|kill', 'client|unblock', 'client|pause', 'client|unpause'],
};
const OPEN_CATEGORIES = ['connection', 'transaction'];
/** They reach or show keys that their words do not name. */
const UNNAMED_KEYS = [
  ...['scan', 'keys', 'randomkey', 'flushdb', 'flushall', 'swapdb'],
  ...['monitor', 'acl|log', ...FUNCTION_CHANGES],
];

type Verdict = 'allowed' | 'command' | 'key' | 'channel' | 'unnamed keys';

interface Case {
  readonly name: string;
  readonly words: readonly string[];
  readonly rules: readonly string[];
  readonly ours: Verdict;
  readonly theirs: Verdict;
}

interface Facts {
  /** Redis' commands by category. */
  readonly members: ReadonlyMap<string, readonly string[]>;
  /** What a user without rules may send here. */
  readonly open: ReadonlySet<string>;
}

const parentOf = (name: string): string => name.split('|')[0]!;
const textsOf = ({ items }: RespReply): string[] => items.map((item) => textOf(item)!);

const isOutside = (name: string, category: string, { open }: Facts): boolean =>
  open.has(name) ? !OPEN_CATEGORIES.includes(category) : (OUTSIDE[category] ?? []).includes(name);

/** The rule that decides in Redis. */
function decidingRule({ name, rules }: Case, facts: Facts): string {
  const reaches = (rule: string): boolean =>
    /^[+-]/.test(rule) &&
    ([name, parentOf(name), '@all'].includes(rule.slice(1)) ||
      (rule[1] === '@' && facts.members.get(rule.slice(2))!.includes(name)));
  return rules.findLast(reaches) ?? '-@all';
}

/** That rule is about a category that does not reach the command here. */
function differsByCategory(found: Case, facts: Facts): boolean {
  const { name, ours, theirs } = found;
  const deciding = decidingRule(found, facts);
  if (deciding[1] !== '@' || deciding === '+@all') return false;
  return (
    (ours === 'command') !== (theirs === 'command') && isOutside(name, deciding.slice(2), facts)
  );
}

const DIFFERENCES: Readonly<Record<string, (found: Case, facts: Facts) => boolean>> = {
  'open commands': (found, facts) => facts.open.has(found.name) && differsByCategory(found, facts),
  'three categories': differsByCategory,
  'no pause by +client': (found, facts) =>
    /^client\|(un)?pause$/.test(found.name) &&
    found.ours === 'command' &&
    decidingRule(found, facts) === '+client',
  'unnamed keys': ({ name, ours, theirs }) =>
    ours === 'unnamed keys' && theirs === 'allowed' && UNNAMED_KEYS.includes(name),
  'stricter %R and %W': ({ rules, ours, theirs }) =>
    ours === 'key' && theirs === 'allowed' && rules.some((rule) => rule[0] === '%'),
  '%R and %W add up': ({ words, rules, ours, theirs }) =>
    ours === 'allowed' &&
    theirs === 'key' &&
    rules.includes('%R~*') &&
    rules.includes('%W~a:*') &&
    words.some((word) => word.startsWith('a:')),
  'PFMERGE without a source': ({ name, words, ours, theirs }) =>
    name === 'pfmerge' && words.length === 2 && ours === 'key' && theirs === 'allowed',
  'narrower patterns': ({ name, ours, theirs }) =>
    name === 'psubscribe' && ours === 'allowed' && theirs === 'channel',
};

function verdictOf(reply: RespReply): Verdict {
  const text = textOf(reply)!;
  if (text === 'OK') return 'allowed';
  if (/access all the keys that/.test(text)) return 'unnamed keys';
  const kind = /^User \S+ has no permissions to \w+ the '.*' (command|key|channel)$/.exec(
    text,
  )?.[1];
  assert.ok(kind !== undefined, text);
  return kind as Verdict;
}

const pick = <Item>(random: Prng, items: readonly Item[]): Item =>
  items[nextBelow(random, items.length)]!;

/** Words whose keys both servers can find. The others are never read. */
function drawWords(random: Prng, { name, arity, keys }: AnyCommand): string[] {
  const words = name === 'xreadgroup' ? [name, 'GROUP'] : name.split('|');
  const fill = (count: number): void => {
    while (words.length < count) words.push(pick(random, NAMES));
  };
  const [first, , step, more] = keys;
  if (typeof more === 'number') {
    const count = 1 + nextBelow(random, 2);
    fill(more);
    words.push(`${count}`);
    fill(words.length + count * (step || 1));
  } else if (more !== undefined) {
    fill(more.from);
    words.push(more.word, pick(random, NAMES), ...(more.isList ? ['0'] : []));
  } else if (arity < 0 && (first > 0 || name.endsWith('subscribe'))) {
    fill(-arity + nextBelow(random, 2) * (step || 1));
  }
  fill(Math.abs(arity));
  return words;
}

function drawRules(random: Prng, names: readonly string[], categories: readonly string[]) {
  const rules = pick(random, nextBelow(random, 5) === 0 ? SPLIT_KEY_RULES : KEY_RULES).split(' ');
  rules.push(...pick(random, CHANNEL_RULES).split(' '));
  if (nextBelow(random, 2) === 0) rules.push('+@all');
  for (let left = nextBelow(random, 12); left > 0; left--) {
    const name = pick(random, names);
    const category = `@${pick(random, [...categories, 'all'])}`;
    rules.push(pick(random, ['+', '-']) + pick(random, [name, parentOf(name), category, category]));
  }
  return rules;
}

type Sides = readonly [ours: RespConnection, theirs: RespConnection];

/** A follower applies the change a moment after it answers. */
async function setUser([ours, theirs]: Sides, rules: readonly string[]): Promise<void> {
  const revision = async () =>
    /apex_users_revision:\d+/.exec(textOf(await ours.call('INFO', 'server'))!)![0];
  const before = await revision();
  for (const side of [ours, theirs]) {
    const reply = await side.call('ACL', 'SETUSER', USER, 'reset', ...rules);
    assert.equal(textOf(reply), 'OK', rules.join(' '));
  }
  await until('the node applies the user', 10_000, async () => (await revision()) !== before);
}

const dryRun = async (side: RespConnection, commands: readonly string[][]): Promise<Verdict[]> =>
  (await side.pipeline(commands.map((words) => ['ACL', 'DRYRUN', USER, ...words]))).map(verdictOf);

/** Rules can name every command of Redis, and the categories have the same commands. */
async function compareCategories(sides: Sides, shared: readonly AnyCommand[], facts: Facts) {
  const faults: string[] = [];
  for (const [category, theirs] of facts.members) {
    const ours = textsOf(await sides[0].call('ACL', 'CAT', category));
    for (const { name } of shared) {
      const belongs = theirs.includes(name) && !isOutside(name, category, facts);
      if (belongs === ours.includes(name)) continue;
      faults.push(`${name} ${belongs ? 'is missing from' : 'should not be in'} @${category}`);
    }
  }
  assert.deepEqual(faults, [], `see src/core/access/categories.ts: ${faults.join('; ')}`);
  const denials = textsOf(await sides[1].call('COMMAND', 'LIST')).map((name) => `-${name}`);
  while (denials.length > 0) await setUser(sides, denials.splice(0, 200));
}

async function compare(sides: Sides, random: Prng, count: number): Promise<string> {
  const [ours, theirs] = sides;
  const categories = textsOf(await theirs.call('ACL', 'CAT'));
  assert.deepEqual(textsOf(await ours.call('ACL', 'CAT')), [
    ...categories,
    'backup',
    ...MODULE_CATEGORIES,
  ]);
  const lists = await theirs.pipeline(categories.map((name) => ['ACL', 'CAT', name]));
  const members = new Map(categories.map((name, at) => [name, textsOf(lists[at]!)]));
  const known = textsOf(await theirs.call('COMMAND', 'LIST'));
  const isWhole = ({ name, arity }: AnyCommand): boolean =>
    arity === -1 || !known.some((other) => other.startsWith(`${name}|`));
  const shared = COMMANDS.filter((row) => known.includes(row.name) && isWhole(row));
  await setUser(sides, ['~*', '&*']);
  const bare = await dryRun(
    ours,
    shared.map((row) => drawWords(random, row)),
  );
  const open = new Set(shared.filter((_, at) => bare[at] === 'allowed').map(({ name }) => name));
  const guarded = ['read', 'write', 'pubsub', 'scripting'].flatMap((name) => members.get(name)!);
  assert.deepEqual(
    guarded.filter((name) => open.has(name)),
    [],
  );
  const facts = { members, open };
  await compareCategories(sides, shared, facts);

  const counts = new Map<string, number>();
  const faults = new Map<string, string>();
  for (let done = 0; done < count; done += COMMANDS_PER_USER) {
    // Half of the commands are those that the rules are about.
    const favoured = Array.from({ length: 8 }, () => pick(random, shared));
    const rules = drawRules(
      random,
      favoured.map(({ name }) => name),
      categories,
    );
    await setUser(sides, rules);
    const rows = Array.from({ length: COMMANDS_PER_USER }, (_, n) =>
      pick(random, n % 2 === 0 ? favoured : shared),
    );
    const commands = rows.map((row) => drawWords(random, row));
    const verdicts = await Promise.all(sides.map((side) => dryRun(side, commands)));
    for (const [at, { name }] of rows.entries()) {
      const [here, there] = verdicts.map((side) => side[at]!);
      const found = { name, words: commands[at]!, rules, ours: here!, theirs: there! };
      const outcome =
        found.ours === found.theirs
          ? `alike (${found.ours})`
          : Object.keys(DIFFERENCES).find((title) => DIFFERENCES[title]!(found, facts));
      if (outcome === undefined) {
        const what = `${rules.join(' ')}: ${found.words.join(' ')}`;
        faults.set(name, `${what} gives "${found.ours}", in Redis "${found.theirs}"`);
      } else counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
    }
  }
  await ours.call('ACL', 'DELUSER', USER);
  assert.ok(faults.size === 0, [...faults.values()].join('\n'));
  const parts = [...counts].sort().map(([outcome, times]) => `${times} ${outcome}`);
  return `${count} verdicts on ${shared.length} commands: ${parts.join(', ')}`;
}

export function rightsDifferential(cluster: Cluster, seed: number, count: number): Promise<string> {
  return withRedis(
    [],
    async (address) => {
      const sides = [connect(cluster.address(1)), connect(address)] as const;
      try {
        return await compare(sides, newPrng([seed]), count);
      } finally {
        for (const side of sides) side.close();
      }
    },
    referenceRedis(),
  );
}
