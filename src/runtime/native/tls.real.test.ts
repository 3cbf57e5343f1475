import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { testAuthority } from '../testing/tls.ts';
import type { Addon } from './addon.ts';
import { chooseNet } from './choice.ts';
import { loadAddonWithTls } from './load.ts';
import { handshakeOf } from './tls.ts';

const derOf = (pem: string): Buffer => Buffer.from(pem.replace(/-----.*-----/g, ''), 'base64');

function recordOf(error: number, ...chain: Buffer[]): Uint8Array {
  const sized = chain.flatMap((der) => [Buffer.of(0, 0, der.length >> 8, der.length & 255), der]);
  return Buffer.concat([Buffer.of(0, error), ...sized]);
}

test('an OpenSSL that the helper cannot use leads to the plain net, with the reason', () => {
  const addon = { tlsProblem: () => 'this Node has OpenSSL 4' } as Addon;
  const load = () => loadAddonWithTls({ addon, reason: null });
  expect(chooseNet(null, 'auto', 8, load)).toMatchObject({
    implementation: 'node',
    isThreaded: false,
    reason: 'it cannot do TLS: this Node has OpenSSL 4',
  });
  expect(chooseNet('native', 'auto', 8, load)).toMatchObject({ code: 'BAD_FLAG' });
});

test("a certificate that carries another one's PEM in a field is read as itself", async () => {
  const authority = await testAuthority();
  const admin = readFileSync((await authority.user('admin')).cert, 'utf8');
  const carrier = await authority.server([`\n${admin}`]);
  const der = derOf(readFileSync(carrier.cert, 'utf8'));
  expect(der.includes('\n-----BEGIN CERTIFICATE-----\n')).toBe(true);
  const { chain, error } = handshakeOf(recordOf(10, der, derOf(admin)));
  expect(chain.map(({ raw }) => raw)).toEqual([der, derOf(admin)]);
  expect(error).toBe('CERT_HAS_EXPIRED');
});
