import { expect, test } from 'vitest';
import { isPublicAddress } from './outsiders.ts';

const hosts = (text: string): string[] =>
  text.split(/\s+/).flatMap((host) => (host.includes('.') ? [host, `::ffff:${host}`] : host));

test('the first and the last address of each private range are not public', () => {
  const inside = hosts(`127.0.0.1 127.255.255.255 10.0.0.0 10.255.255.255 172.16.0.0 172.31.255.255
    192.168.0.0 192.168.255.255 100.64.0.0 100.99.0.1 100.127.255.255 169.254.0.0 169.254.255.255
    ::1 fc00::1 fdff:ffff::1 fe80::1 fe80::1%eth0 febf::1`);
  expect(inside.filter((host) => isPublicAddress(`${host}:5000`))).toEqual([]);
});

test('their neighbours, look-alikes and an unknown address are public', () => {
  const outside = hosts(`126.255.255.255 128.0.0.0 9.255.255.255 11.0.0.0 101.0.0.1 172.15.255.255
    172.32.0.0 172.160.0.1 192.167.255.255 192.169.0.0 100.63.255.255 100.128.0.0 100.6.0.1 169.253.0.1
    169.255.0.0 192.0.2.1 1.10.0.1 2001:db8::1 ::1:1 ::11 fc::1 fd0::1 fbff::1 fe7f::1 fec0::1
    2001:db8::ffff:a00:1 64:ff9b::a00:1 ?`);
  expect(outside.filter((host) => !isPublicAddress(`${host}:5000`))).toEqual([]);
});

test('connections from inside the process are not public', () => {
  expect(['', 'http:0', 'client'].filter(isPublicAddress)).toEqual([]);
});
