/**
 * Drawn words find every paragraph of Debian's German and Japanese manual pages that has them.
 *
 * ICU's segmenter says what the words are, so the expected paragraphs owe nothing to our splitting.
 * German words must find exactly those paragraphs with VERBATIM, and at least those by their stems.
 * Japanese words must find exactly the paragraphs that contain their characters in a row.
 */

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { type Stream, Streams } from '../../../sim/world/streams.ts';
import { encodeUtf8 } from '../../../src/base/text.ts';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { output, succeed } from '../harness/programs.ts';
import { chooseSeed, sized } from '../harness/size.ts';

const PAGES = sized(20, 100, 1000);
const WORDS = 20;
const BATCH = 200;
const STREAMS = new Streams(`${chooseSeed()}`);
/** Plain text, with each paragraph on one line. */
const GROFF = 'groff -K utf8 -t -man -T utf8 -P -cbou -r LL=20000n -r HY=0 -W all'.split(' ');
const JAPANESE = /^[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}ー]+$/u;

/** The package is only unpacked, because many images exclude manual pages from installation. */
async function paragraphsOf(fixture: Fixture, language: string, stream: Stream): Promise<string[]> {
  const cwd = fixture.emptyFolder();
  await succeed(['apt-get', 'download', `manpages-${language}`], { cwd });
  await succeed(['dpkg-deb', '--extract', globSync('*.deb', { cwd })[0]!, '.'], { cwd });
  const pages = globSync(`usr/share/man/${language}/*/*.gz`, { cwd, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
  const paragraphs: string[] = [];
  for (let n = 0; n < PAGES && pages.length > 0; n++) {
    const input = gunzipSync(readFileSync(pages.splice(stream.below(pages.length), 1)[0]!));
    const text = await output(GROFF, { input });
    paragraphs.push(...text.split(/\n\s*\n/).map((it) => it.replace(/ +/g, ' ').trim()));
  }
  return paragraphs.filter((it) => it !== '');
}

/** As the manual says, punctuation after a backslash is part of a word, like `_`. Any other splits it. */
function wordsIn(paragraph: string, segmenter: Intl.Segmenter): string[] {
  const text = paragraph.replace(/\\[^\p{L}\p{N}]/gu, '_').replace(/(?!_)\p{P}/gu, ' ');
  const segments = [...segmenter.segment(text.toLowerCase())];
  return segments.filter((it) => it.isWordLike).map((it) => it.segment);
}

async function check(fixture: Fixture, language: 'de' | 'ja', options: string): Promise<void> {
  const stream = STREAMS.stream(language);
  const paragraphs = await paragraphsOf(fixture, language, stream);
  const cluster = await fixture.cluster({ size: 1 });
  const connection = new RespConnection(cluster.address(1), { timeoutMs: 120_000 });
  fixture.defer(() => connection.close());
  const send = async (commands: string[][]) => {
    const replies = await connection.pipeline(commands.map((words) => words.map(encodeUtf8)));
    for (const reply of replies) assert.notEqual(reply.kind, '-', `${textOf(reply)}`);
    return replies;
  };
  const find = async (word: string, ...more: string[]): Promise<number[]> => {
    const limit = ['LIMIT', '0', `${paragraphs.length}`];
    const [reply] = await send([['FT.SEARCH', 'i', word, 'NOCONTENT', ...limit, ...more]]);
    const found = reply!.items.slice(1).map((key) => Number(textOf(key)));
    return found.sort((one, other) => one - other);
  };
  await send([`FT.CREATE i ${options}SCHEMA text TEXT`.split(' ')]);
  const writes = paragraphs.map((text, n) => ['HSET', `${n}`, 'text', text]);
  for (let from = 0; from < writes.length; from += BATCH)
    await send(writes.slice(from, from + BATCH));

  const segmenter = new Intl.Segmenter(language, { granularity: 'word' });
  const words = paragraphs.map((paragraph) => wordsIn(paragraph, segmenter));
  const drawable = words
    .flat()
    .filter((it) => (language === 'ja' ? JAPANESE : /^\p{L}+$/u).test(it));
  const drawn = new Set<string>();
  while (drawn.size < WORDS) drawn.add(stream.pick(drawable));
  const counts: string[] = [];
  for (const word of drawn) {
    const has = (n: number) => (language === 'ja' ? paragraphs[n]! : words[n]!).includes(word);
    const expected = [...paragraphs.keys()].filter(has);
    assert.deepEqual(await find(word, 'VERBATIM'), expected, `the paragraphs with ${word}`);
    const byStem = new Set(await find(word));
    assert(
      expected.every((n) => byStem.has(n)),
      `the stem of ${word} finds fewer paragraphs`,
    );
    counts.push(`${word} ${expected.length}`);
  }
  console.log(
    `Of ${paragraphs.length} paragraphs, all were found that have: ${counts.join(', ')}.`,
  );
}

const NEEDS = { needs: ['apt-get', 'groff'] };

systemTest(
  'german: drawn words find their paragraphs',
  (it) => check(it, 'de', 'LANGUAGE german '),
  NEEDS,
);
systemTest(
  'japanese: drawn words find their paragraphs without an option',
  (it) => check(it, 'ja', ''),
  NEEDS,
);
