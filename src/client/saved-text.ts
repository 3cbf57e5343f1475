/**
 * Decodes a small text file that a person has saved: a password, a configuration, a key or a
 * certificate. Windows PowerShell writes UTF-16, and some editors put a byte-order mark before UTF-8.
 */

export interface SavedText {
  /** It has no byte-order mark. U+FFFD stands for each byte sequence that cannot be decoded. */
  readonly text: string;
  /** A sentence about an encoding that is not read, without its final stop. Otherwise null. */
  readonly fault: string | null;
}

const UTF_16: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' };
const UTF_32 = ['fffe0000', '0000feff'];

export const SAVE_AS_UTF_8 = 'Save it as UTF-8';

export function savedTextOf(bytes: Buffer): SavedText {
  const encoding = UTF_16[bytes.toString('hex', 0, 2)];
  const text = new TextDecoder(encoding).decode(bytes);
  if (UTF_32.includes(bytes.toString('hex', 0, 4))) return faulty(text, 'is UTF-32');
  // In these encodings an ASCII character has a zero byte. A binary file such as DER has few of them.
  const zeros = text.split('\0').length - 1;
  if (4 * zeros > text.length)
    return faulty(text, 'looks like UTF-16 or UTF-32 without a byte-order mark');
  return { text, fault: null };
}

const faulty = (text: string, cause: string): SavedText => ({
  text,
  fault: `the file ${cause}. ${SAVE_AS_UTF_8}`,
});
