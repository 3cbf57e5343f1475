import { expect, test } from 'vitest';
import { Cgroups } from './limit.ts';

const MACHINE = 10_000;
const NO_LIMIT = '9223372036854771712\n';
const CACHE = 'anon 9\nfile 50\ninactive_file 30\nactive_file 12\n';
const TOTAL_CACHE = 'inactive_file 1\ntotal_inactive_file 30\ntotal_active_file 12\n';

/** The names of `files` are relative to /sys/fs/cgroup. */
function cgroupsOf(membership: string, files: Record<string, string>, mounts = ''): Cgroups {
  const own: Record<string, string> = {
    '/proc/self/cgroup': membership,
    '/proc/self/mountinfo': mounts,
  };
  return new Cgroups((path) => own[path] ?? files[path.replace('/sys/fs/cgroup/', '')] ?? '');
}

test.each([
  ['its own', '0::/a/b\n', { 'a/memory.max': '900\n', 'a/b/memory.max': '500\n' }],
  ['a parent', '0::/a/b\n', { 'a/memory.max': '500\n', 'a/b/memory.max': 'max\n' }],
  ['a grandparent', '0::/a/b/c\n', { 'a/memory.max': '500\n', 'a/b/c/memory.max': '900\n' }],
  ['the root of a container', '0::/\n', { 'memory.max': '500\n', 'memory.high': '100\n' }],
  [
    'a parent in version 1',
    '4:cpu,memory:/a/b\n0::/\n',
    {
      'memory/a/memory.limit_in_bytes': '500\n',
      'memory/a/b/memory.limit_in_bytes': NO_LIMIT,
      'memory/a/b/memory.soft_limit_in_bytes': '100\n',
    },
  ],
  [
    'an ancestor that a container cannot see',
    '4:memory:/docker/a\n',
    {
      'memory/memory.limit_in_bytes': NO_LIMIT,
      'memory/memory.stat': 'cache 1\nhierarchical_memory_limit 500\n',
    },
  ],
])('the limit is the least hard one, here that of %s', (_, membership, files) => {
  expect(cgroupsOf(membership, files).limitBytes()).toBe(500);
});

test("a service in a container finds its cgroup below the container's mount", () => {
  const mounts = '40 36 0:36 /docker/a /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n';
  const files = { 'memory/kv.service/memory.limit_in_bytes': '500\n' };
  expect(cgroupsOf('4:memory:/docker/a/kv.service\n', files, mounts).limitBytes()).toBe(500);
});

test('without cgroups there is no limit', () => {
  const cgroups = cgroupsOf('', {});
  expect([cgroups.limitBytes(), cgroups.spareBytes(MACHINE)]).toEqual([Infinity, Infinity]);
});

test('a soft limit is known as one in both versions, and takes no room', () => {
  const files = { 'a/memory.high': '100\n', 'a/memory.current': '90\n', 'a/memory.stat': CACHE };
  const second = cgroupsOf('0::/a\n', files);
  const first = cgroupsOf('4:memory:/a\n', { 'memory/memory.soft_limit_in_bytes': '100\n' });
  expect([first.isSoftLimit(100), second.isSoftLimit(100), second.isSoftLimit(500)]).toEqual([
    true,
    true,
    false,
  ]);
  expect(second.spareBytes(MACHINE)).toBe(Infinity);
});

test('the room is that of the fullest ancestor, and the file cache counts as free', () => {
  const second = cgroupsOf('0::/a/b\n', {
    ...{ 'a/memory.max': '900\n', 'a/memory.current': '880\n', 'a/memory.stat': CACHE },
    ...{ 'a/b/memory.max': '500\n', 'a/b/memory.current': '100\n', 'a/b/memory.stat': CACHE },
  });
  const first = cgroupsOf('4:memory:/a\n', {
    'memory/a/memory.limit_in_bytes': '500\n',
    'memory/a/memory.usage_in_bytes': '480\n',
    'memory/a/memory.stat': TOTAL_CACHE,
  });
  expect([first.spareBytes(MACHINE), second.spareBytes(MACHINE)]).toEqual([62, 62]);
});
