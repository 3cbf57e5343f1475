/** Stored indexes depend on the stems. If the recorded ones change, the change needs a new format of indexes. */
import { expect, test } from 'vitest';
import { sha1Hex } from '../base/sha1.ts';
import { decodeUtf8, encodeUtf8 } from '../base/text.ts';
import { STEMMED_LANGUAGES, type StemmedLanguage } from '../core/commands/stemmers.ts';
import { snowball } from './snowball.ts';

const WORDS: Record<StemmedLanguage, string> = {
  arabic: 'الكتابات والمدرسة يكتبون أطفالكم',
  armenian: 'գրքերը քաղաքներում աշակերտների',
  basque: 'etxeetan liburuak ikasleentzat',
  catalan: 'cantàvem nacionalitats biblioteques',
  danish: 'husene bøgernes kærlighed',
  dutch: 'huizen mogelijkheden gelopen',
  english: 'running generously libraries',
  finnish: 'taloissa kirjojen ystävällisesti',
  french: 'chevaux continuellement mangeâmes',
  german: 'häusern aufeinanderfolgenden größte',
  greek: 'ανθρώπουσ βιβλίων γράφοντασ',
  hindi: 'लड़कियों किताबें खाएंगे',
  hungarian: 'házakban könyveket barátaimmal',
  indonesian: 'membacakan perumahan bukunya',
  irish: 'bhfuinneog múinteoireacht leabhair',
  italian: 'parlavano nazionalità biblioteche',
  lithuanian: 'namuose knygomis dirbdamas',
  nepali: 'किताबहरू घरमा गरेको',
  norwegian: 'husene bøkenes kjærlighet',
  portuguese: 'cantávamos nações bibliotecas',
  romanian: 'cărților frumoasele lucrează',
  russian: 'книгами бегущий красивейшего',
  serbian: 'kućama књигама radili',
  spanish: 'corriendo naciones rápidamente',
  swedish: 'husens böckerna kärlekens',
  tamil: 'புத்தகங்கள் வீட்டில் படித்தான்',
  turkish: 'kitaplarımız evlerden çocukların',
  yiddish: 'קינדער געשריבן שטיבער',
};

const stemOf = (language: StemmedLanguage, word: string): string =>
  decodeUtf8(snowball(language, encodeUtf8(word)));

/** Every start of a word with every end of one, so that many rules meet odd input. */
function crossings(words: readonly string[]): string[] {
  const cuts = words.flatMap((word) =>
    [...word].map((_, at) => [word.slice(0, at), word.slice(at)]),
  );
  return cuts.flatMap(([start]) => cuts.map(([, end]) => start! + end!));
}

test('each language has its recorded stems', async () => {
  const lines = STEMMED_LANGUAGES.map((language) => {
    const words = WORDS[language].split(' ');
    const others = crossings([...words, 'é語_1']);
    const digest = sha1Hex(encodeUtf8(others.map((word) => stemOf(language, word)).join(' ')));
    const stems = words.map((word) => `${word}:${stemOf(language, word)}`);
    return `${language} ${digest.slice(0, 16)} ${stems.join(' ')}\n`;
  });
  await expect(lines.join('')).toMatchFileSnapshot('testdata/stems.txt');
});
