/**
 * The primary code of Double Metaphone (Lawrence Philips, 2000), which words share if they sound alike.
 * Stored indexes depend on it, so it never changes.
 *
 * The code has up to four consonants. `0` stands for "th", `X` for "sh", and `A` for any vowel at the
 * start. At each place of the word, the first rule of its letter that matches adds its sounds, and
 * consumes the letters that it has matched. The rules for names with a blank are left out.
 */

const CODE_LENGTH = 4;
/** A shorter word would sound like too many others. The upper limit bounds the work for other data. */
const WORD_BYTES = { MIN: 3, MAX: 64 } as const;

/** About the work of `soundOf`, in the units of the turn's budget. */
export const SOUND_WORK = 2048;

/** In a pattern, V is any vowel, and N holds unless the word looks Slavic or Germanic. */
type Rule = readonly [pattern: string, sounds: string];

// biome-ignore format: a table
const RULES: Readonly<Record<string, readonly Rule[]>> = {
  b: [['bb?', 'P']],
  c: [
    ['(?<=[^aeiouy]a)ch(?![ie])|(?<=[bm]a)ch(?=er)', 'K'], ['^ca(?=esar)', 'S'],
    ['ch(?=ia)|(?<=.)ch(?=ae)|^ch(?=arac|aris|or(?!e)|ym|em)', 'K'],
    ['(?<=^sch.*|^s(?=ch)|^m(?=c)|^mc.*)ch|(?<=or)ch(?=es|id)|(?<=ar)ch(?=it)|ch(?=[ts])', 'K'],
    ['(?<=^|[aoue])ch(?=[lrnmbhfvw]|$)', 'K'], ['ch', 'X'],
    ['(?<!wi)cz', 'S'], ['cci(?=a)', 'X'],
    ['(?<=^a)cc(?:[ie]|h(?!u))|(?<=u)cce(?=[es])', 'KS'], ['(?<!^m)cc(?:[ie]|h(?!u))', 'X'],
    ['(?<!^m)cc|c[kgq]', 'K'], ['c[iey]', 'S'], ['c(?:c(?![ei]))?', 'K'],
  ],
  d: [['dg[iey]', 'J'], ['dg', 'TK'], ['d[td]?', 'T']],
  f: [['ff?', 'F']],
  g: [
    ['^gh(?=i)', 'J'], ['(?<!V)gh', 'K'], ['(?<=[bhd]..?|[bh]...)gh', ''],
    ['(?<=[cglrt].u)gh', 'F'], ['(?<=i)gh', ''], ['gh', 'K'],
    ['^g(?=n)', ''], ['(?<!^V)Ngn(?!ey)', 'N'], ['gn', 'KN'], ['Ngl(?=i)', 'KL'],
    ['^g(?=y|e[spblyir]|i[blne]).', 'K'],
    ['(?<![ei]|^[drm]an(?=ger)|^[drm]anger.*|[ro](?=gy))g(?=er|y).', 'K'],
    ['(?<=^sch.*)(?:g[eiy]|(?<=[ao])gg(?=i))|ge(?=t)', 'K'], ['g[eiy]|(?<=[ao])gg(?=i)', 'J'],
    ['gg?', 'K'],
  ],
  h: [['(?<=^|V)hV', 'H']],
  j: [
    ['^j(?=ose$)', 'H'], ['j(?=ose)', 'J'],
    ['^jj?|j$|(?<![skl])j(?![ltksnmbz])j?', 'J'], ['jj', ''],
  ],
  k: [['^k(?=n)', ''], ['kk?', 'K']],
  l: [['ll?', 'L']],
  m: [['(?<=u)mb(?=er|$)|mm?', 'M']],
  n: [['nn?', 'N']],
  p: [['^p(?=[ns])', ''], ['ph', 'F'], ['p[pb]?', 'P']],
  q: [['qq?', 'K']],
  r: [['(?<=ie)(?<!m[ea]ie)Nr$', ''], ['rr?', 'R']],
  s: [
    ['(?<=[iy])s(?=l)|(?<=[ao]i)s$', ''], ['^s(?=ugar)', 'X'],
    ['sh(?=eim|oek|ol[mz])', 'S'], ['sh', 'X'], ['si[oa]', 'S'],
    ['sch(?=oo|uy|e[dm])', 'SK'], ['sch', 'X'], ['sc[iey]', 'S'], ['sc.?', 'SK'], ['s[sz]?', 'S'],
  ],
  t: [
    ['tio(?=n)|tia|tch', 'X'], ['th(?=[oa]m)|(?<=^sch.*)(?:th|tt(?=h))', 'T'],
    ['th|tt(?=h)', '0'], ['t[td]?', 'T'],
  ],
  v: [['vv?', 'F']],
  w: [['^w(?=r)', ''], ['wr', 'R'], ['^wi[ct]z', 'ATS'], ['^w(?=V|h)', 'A'], ['(?<!^sch.*)wi[ct]z', 'TS']],
  x: [['^x', 'S'], ['(?<=[ao]u)x$', ''], ['x[cx]?', 'KS']],
  z: [['zh', 'J'], ['zz?', 'S']],
  $: [['.', 'S']],
};

const compiled = ([pattern, sounds]: Rule) => {
  const source = pattern
    .replaceAll('V', '[aeiouy]')
    .replaceAll('N', '(?<!(?:[wk]|cz).*)(?!.*(?:[wk]|cz))');
  return { pattern: new RegExp(source, 'sy'), sounds };
};

/** Only a cache. The first use of a letter fills it. */
const COMPILED = new Map<string, readonly ReturnType<typeof compiled>[]>();

function rulesOf(letter: string) {
  if (!COMPILED.has(letter)) COMPILED.set(letter, RULES[letter]?.map(compiled) ?? []);
  return COMPILED.get(letter)!;
}

/** The letters from à to ÿ without their accents. The letter ç becomes `$`, which has a rule of its own. */
const UNACCENTED = 'aaaaaaa$eeeeiiiidnooooo-ouuuuy-y';

const withoutAccents = (word: string): string =>
  word
    .replaceAll('$', '-')
    .replace(/\xc3[\xa0-\xbf]/g, (pair) => UNACCENTED[pair.charCodeAt(1) - 0xa0]!);

/** The word has its case folded, and one character for each byte. Null: it has no code. */
export function soundOf(word: string): string | null {
  if (word.length < WORD_BYTES.MIN || word.length > WORD_BYTES.MAX) return null;
  const letters = withoutAccents(word);
  let code = /^[aeiouy]/.test(letters) ? 'A' : '';
  for (let at = 0; at < letters.length && code.length < CODE_LENGTH;) {
    const rule = rulesOf(letters[at]!).find(({ pattern }) => {
      pattern.lastIndex = at;
      return pattern.test(letters);
    });
    code += rule?.sounds ?? '';
    at = rule?.pattern.lastIndex ?? at + 1;
  }
  return code === '' ? null : code.slice(0, CODE_LENGTH);
}
