/** Every small text file works as people save it, or its refusal names the encoding. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { describe, expect, test } from 'vitest';
import { Identities, Recipients } from '../backup/encryption/keys.ts';
import { passwordOf, pemsOf } from '../client/access.ts';
import { TestAuthority } from '../runtime/testing/certificates.ts';
import { folderOfAll } from '../runtime/testing/folders.ts';
import { certificatesIn, readTlsFile } from '../runtime/tls/pem.ts';
import { readManifest } from '../transfer/aof/manifest.ts';
import * as config from './config.ts';
import { entriesIn, readTextFile } from './configuration/entries.ts';
import { tlsOptionsOf } from './import/tls.ts';
import { runCaptured } from './testing/captured.ts';
import { newPassword } from './user/secrets.ts';

const folder = folderOfAll();

let files = 0;
function saved(content: string | Buffer): string {
  const path = join(folder, `file-${files++}`);
  writeFileSync(path, content);
  return path;
}

const crlf = (text: string): string => text.replaceAll('\n', '\r\n');
const utf16 = (text: string): Buffer => Buffer.from(crlf(text), 'utf16le');
const utf32 = (text: string): Buffer =>
  Buffer.from(Uint32Array.from(text, (letter) => letter.codePointAt(0)!).buffer);

type Save = (text: string) => string;

const issued = await (await TestAuthority.create(folder)).user('app');
const [ca, cert, key] = [issued.ca, issued.cert, issued.key].map((it) => readFileSync(it, 'utf8'));
const identity = await generateX25519Identity();
const recipient = await identityToRecipient(identity);

/** Each reads files that `save` has written, and returns what it has understood. */
const READERS: Readonly<Record<string, (save: Save) => unknown>> = {
  'a new password': (save) =>
    newPassword('app', { newPasswordFile: save('größe\n'), password: true }),
  'a configuration': (save) => entriesIn(readTextFile(save('# Zürich\nzone: a\n'))),
  "a node's certificate": async (save) => `${certificatesIn(await readTlsFile(save(cert!)))}`,
  "a client's certificates": (save) =>
    Object.values(
      pemsOf({ caFile: save(ca!), certFile: save(cert!), keyFile: save(key!), serverName: null }),
    ).map((pem) => pem.replaceAll('\r', '')),
  'the certificates for a source': (save) =>
    tlsOptionsOf({ cacert: save(ca!), cert: save(cert!), key: save(key!) }, true) !== null,
  'a recipient': async (save) => (await Recipients.read([save(`# ops\n${recipient}\n`)])).labels,
  'an identity': async (save) => (await Identities.read([save(`# ops\n${identity}\n`)])).labels,
  'a manifest': (save) => readManifest(save('file größe.aof seq 1 type i\n')),
};

describe.each(Object.entries(READERS))('%s', (_, read) => {
  test('is the same with a byte-order mark, CRLF and UTF-16', async () => {
    const plain = await read(saved);
    for (const encode of [
      (text: string) => `\ufeff${crlf(text)}`,
      (text: string) => utf16(`\ufeff${text}`),
      (text: string) => utf16(`\ufeff${text}`).swap16(),
    ]) {
      expect(await read((text) => saved(encode(text)))).toEqual(plain);
    }
  });

  test('is refused in other wide encodings, with that cause', async () => {
    for (const encode of [utf16, utf32, (text: string) => utf32(`\ufeff${text}`)]) {
      const reading = async () => await read((text) => saved(encode(text)));
      await expect(reading()).rejects.toThrow(/UTF-32.*Save it as UTF-8/);
    }
  });
});

test.each([
  [utf16('\ufeffgröße\n'), 0, /^(?!.*warning)/s],
  [Buffer.from('größe\n', 'latin1'), 2, /password .* neither UTF-8 nor UTF-16/],
  ['two words\r\n\r\n', 0, /^(?!.*warning)/s],
  ['secret \r\n', 2, /password .* ends in spaces/],
  ['\tsecret', 2, /password .* begins with spaces/],
  ['secret\n  \n', 2, /password .* is followed by a line of spaces/],
  ['\nsecret\n', 2, /password .* comes after a blank line/],
  ['# for Redis\nsecret\n', 2, /password .* has several lines/],
  ['secret\u200b\n', 2, /password .* has an invisible character/],
  ['secret\x1a', 2, /password .* has an invisible character/],
  ['"secret"\n', 0, /warning: .* is in quotes/],
])(
  "the check of a node's password file %# ends as its start would",
  async (content, status, said) => {
    const args = ['config', 'check', '--requirepass-file', saved(content)];
    expect(await runCaptured([config], args)).toEqual({
      status,
      text: expect.stringMatching(said),
    });
  },
);

test('a password that an earlier version took from a binary file still logs in', () => {
  const bytes = Buffer.from([0, 0x80, 0x41, 0xff]);
  expect(passwordOf({ user: 'app', passwordFile: saved(bytes) })).toBe(bytes.toString());
});
