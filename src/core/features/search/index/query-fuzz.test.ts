/** Random and damaged queries. APEX_TEST_SECONDS makes both tests longer. */
import { expect, test } from 'vitest';
import { Search } from '../../../../../sim/cli/testing/search.ts';
import { newPrng, nextBelow } from '../../../../base/prng.ts';
import { Session, shop } from '../../../apply/testing/fixture-queries.ts';

interface Item {
  readonly key: string;
  readonly words: readonly string[];
  readonly tag: string;
  readonly number: number | null;
}

interface Condition {
  readonly text: string;
  holds(item: Item): boolean;
}

function diceOf(seed: number) {
  const prng = newPrng([seed]);
  const below = (bound: number): number => nextBelow(prng, bound);
  return { below, pick: <Choice>(choices: readonly Choice[]) => choices[below(choices.length)]! };
}

type Dice = ReturnType<typeof diceOf>;

const WORDS = ['aa1', 'aa2', 'bb1', 'bb2', 'cc'];

function drawItem(dice: Dice): Item {
  const words = Array.from({ length: 1 + dice.below(4) }, () => dice.pick(WORDS));
  const tag = `t${dice.below(1 + dice.below(40))}`;
  return { key: `k${dice.below(400)}`, words, tag, number: dice.below(9) ? dice.below(60) : null };
}

function drawCondition(dice: Dice, depth: number): Condition {
  const [word, next] = [dice.pick(WORDS), dice.pick(WORDS)];
  const low = dice.below(60);
  const high = low + dice.below(1 + dice.below(60));
  const kind = dice.below(depth === 0 ? 6 : 12);
  if (kind === 0) return { text: word, holds: ({ words }) => words.includes(word) };
  if (kind === 1)
    return { text: `@g:{t${low}|t1}`, holds: ({ tag }) => [`t${low}`, 't1'].includes(tag) };
  if (kind === 2) return { text: '*', holds: () => true };
  if (kind === 3) {
    const prefix = word.slice(0, 2);
    return { text: `${prefix}*`, holds: ({ words }) => words.some((it) => it.startsWith(prefix)) };
  }
  if (kind === 4) {
    const holds = ({ number }: Item) => number !== null && number > low && number <= high;
    return { text: `@n:[(${low} ${high}]`, holds };
  }
  if (kind === 5) {
    const holds = ({ words }: Item) => words.some((it, n) => it === word && words[n + 1] === next);
    return { text: `"${word} ${next}"`, holds };
  }
  const [one, other] = [drawCondition(dice, depth - 1), drawCondition(dice, depth - 1)];
  if (kind === 6) return { text: `-(${one.text})`, holds: (item) => !one.holds(item) };
  if (kind === 7) return { text: `(${one.text} ~(${other.text}))`, holds: one.holds };
  if (kind < 10) {
    return { text: `(${one.text} ${other.text})`, holds: (it) => one.holds(it) && other.holds(it) };
  }
  return { text: `(${one.text} | ${other.text})`, holds: (it) => one.holds(it) || other.holds(it) };
}

test('a search gives what a scan of the keys gives, also after writes of its own request', () => {
  const search = new Search({ seed: 1, runs: 400, share: 0.5 });
  const dice = diceOf(search.seed);
  const session = new Session();
  const items = new Map<string, Item>();
  const write = (): string[][] => {
    const item = drawItem(dice);
    const { key, words, tag, number } = item;
    items.set(key, item);
    const numbers = number === null ? [] : ['n', `${number}`];
    return [
      ['DEL', key],
      ['HSET', key, 't', words.join(' '), 'g', tag, ...numbers],
    ];
  };
  session.run('FT.CREATE i SCHEMA t TEXT g TAG n NUMERIC');
  session.run(...Array.from({ length: 500 }, write).flat());
  for (const _ of search.runs()) {
    const { text, holds } = drawCondition(dice, dice.below(4));
    const writes = Array.from({ length: dice.below(3) }, write).flat();
    const [offset, count, sign] = [dice.below(5), dice.below(12), dice.pick([-1, 0, 1])];
    const rankOf = ({ number }: Item) => (sign === 0 ? 0 : number === null ? 99 : sign * number);
    const matches = [...items.values()].filter(holds);
    matches.sort((one, other) => rankOf(one) - rankOf(other) || (one.key < other.key ? -1 : 1));
    const order = sign === 0 ? 'SCORER DOCSCORE' : `SORTBY n ${sign > 0 ? 'ASC' : 'DESC'}`;
    const options = `NOCONTENT DIALECT ${1 + dice.below(2)} LIMIT ${offset} ${count} ${order}`;
    const reply = session.run(...writes, ['FT.SEARCH', 'i', text, ...options.split(' ')]);
    const keys = matches.slice(offset, offset + count).map(({ key }) => key);
    expect(reply, `${text} ${options}`).toEqual([matches.length, ...keys]);
  }
});

const QUERIES = [
  '(@title|text:(red -"wool hat") ~sho*)=>{$weight: 2; $slop: 1; $inorder: true} | %%woll%%',
  "@tags:{a\\ b | 'x' | *al* | w's?l*' | $v} ismissing(@tags) -3.5 w'r*d' $v*",
  '@price:[(1 +inf] @price>=-1e3 | @place:[2.35 48.85 9 km] @price!=2',
  '(red | @look:[VECTOR_RANGE 9 $v]=>{$YIELD_DISTANCE_AS: r})=>[KNN 2 @look $v EF_RUNTIME 9 AS d]',
];
const PIECES = [...'()[]{}|-~*@:;$%"\'\\ \xff', '=>', 'inf', '0', '1e308', 'the', '@title:'];

test('a damaged query gets results or an error, and never stops the store', () => {
  const search = new Search({ seed: 1, runs: 3000, share: 0.5 });
  const dice = diceOf(search.seed);
  const session = shop();
  let answered = 0;
  for (const _ of search.runs()) {
    let query = dice.pick(QUERIES);
    for (let left = dice.below(4); left > 0; left--) {
      const at = dice.below(query.length + 1);
      const piece = dice.below(2) ? dice.pick(PIECES) : query.slice(dice.below(query.length + 1));
      query = query.slice(0, at) + piece + query.slice(at + dice.below(1 + dice.below(40)));
    }
    const reply = session.search(query, `WITHSCORES NOCONTENT DIALECT ${1 + dice.below(2)}`);
    if (Array.isArray(reply)) answered++;
    expect(`${reply}`, query).toMatch(/^(-|\d(,[a-e],[\d.e+-]+)*$)/);
  }
  expect(answered).toBeGreaterThan(search.count / 4);
});
