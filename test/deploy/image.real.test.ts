/** The Dockerfile's settings, without building it. The check `image` builds and runs it. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { loadAddon } from '../../src/runtime/native/load.ts';
import { removeDirectory, temporaryDirectory } from '../../src/runtime/testing/cluster.ts';
import { ROOT, startNode } from './node.ts';

const DOCKERFILE = readFileSync(join(ROOT, 'Dockerfile'), 'utf8');
const LISTEN = /APEX_LISTEN=(\S+)/.exec(DOCKERFILE)![1]!;
const NETS = loadAddon().addon === null ? ['node'] : ['node', 'native'];
const hasIPv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);
const hasCompiler = spawnSync('cc', ['--version']).status === 0;

/** Makes `socket` fail as on a kernel that was booted with ipv6.disable=1. */
const WITHOUT_IPV6 = `
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
int socket(int family, int type, int protocol) {
  if (family != AF_INET6) return syscall(SYS_socket, family, type, protocol);
  errno = EAFNOSUPPORT;
  return -1;
}`;

/** Starts a node on the image's address, and expects it to become ready at each of `hosts`. */
async function expectReady(net: string, hosts: readonly string[], preload: string | null) {
  const directory = await temporaryDirectory();
  onTestFinished(() => removeDirectory(directory));
  const env = { ...process.env, APEX_LISTEN: LISTEN, APEX_NET: net };
  if (preload !== null) {
    const library = join(directory, 'preload.so');
    execFileSync('cc', ['-shared', '-fPIC', '-x', 'c', '-o', library, '-'], { input: preload });
    Object.assign(env, { LD_PRELOAD: library });
  }
  const { port } = (await startNode([], env)).cluster.member(1);
  for (const host of hosts) {
    expect((await fetch(`http://${host}:${port + 2000}/readyz`)).status, host).toBe(200);
  }
}

test('the image has chattr and lsattr, which a node needs on btrfs', () => {
  const lastStage = DOCKERFILE.slice(DOCKERFILE.lastIndexOf('\nFROM '));
  expect(lastStage).toMatch(/apt-get install .* e2fsprogs /);
});

describe.each(NETS)("the image's node on the %s net", (net) => {
  test.runIf(hasIPv6)('listens on IPv4 and IPv6', () =>
    expectReady(net, ['127.0.0.1', '[::1]'], null),
  );
});

test.runIf(hasCompiler)("the image's node listens on IPv4 if the kernel has no IPv6", () =>
  expectReady(NETS.at(-1)!, ['127.0.0.1'], WITHOUT_IPV6),
);
