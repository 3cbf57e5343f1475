/** The parts of a release that need no build. test/system/package tests the packages. */
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { presentClients, setVersion } from '../../scripts/package/clients.ts';
import { releaseNotes } from '../../scripts/package/notes.ts';
import { billOfMaterials, partsOf } from '../../scripts/package/parts.ts';
import { temporaryFolder } from '../../scripts/package/run.ts';
import { VERSION } from '../../src/cli/version.ts';

const CHANGELOG =
  '# Changelog\n\n## [Unreleased]\n\n- next\n\n## [1.0.0] - 2026-01-02\n\n### Added\n';

test("the notes are the version's section, or else the unreleased changes", () => {
  expect(releaseNotes(CHANGELOG, '1.0.0')).toBe('# APEX-KV 1.0.0\n\n## Added\n');
  expect(releaseNotes(CHANGELOG, '1.1.0')).toBe('# APEX-KV 1.1.0\n\n- next\n');
  expect(releaseNotes(CHANGELOG.replace('- next', ''), '1.1.0')).toBeNull();
});

test('the changelog has a section for this version', () => {
  expect(readFileSync('CHANGELOG.md', 'utf8')).toContain(`\n## [${VERSION}] - `);
});

test.each([
  'clients/js/package.json',
  'clients/python/pyproject.toml',
  'clients/rust/Cargo.toml',
  'deploy/helm/apex-kv/Chart.yaml',
])('%s has the version of the server', (path) => {
  expect(/^ *"?version"? ?[:=] "?([\d.]+)/m.exec(readFileSync(path, 'utf8'))?.[1]).toBe(VERSION);
});

test('the bill of materials has each part once, with the locked version of every dependency', () => {
  const bill = JSON.parse(billOfMaterials('1.2.3', partsOf('.', '16.2.0', null)));
  const purls: string[] = bill.components.map(({ purl }: { purl: string }) =>
    decodeURIComponent(purl),
  );
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'));
  const locked = Object.keys(packages)
    .filter((folder) => folder !== '' && !packages[folder].dev)
    .map((folder) => `pkg:npm/${folder.split('node_modules/').at(-1)}@${packages[folder].version}`);
  expect(purls).toEqual(
    expect.arrayContaining([...locked, `pkg:generic/node@${process.versions.node}`]),
  );
  expect(purls).toEqual([...new Set(purls)]);
});

const manifests = presentClients().flatMap(({ folder, manifest }) =>
  manifest === null ? [] : join(folder, manifest),
);

test.each(['package.json', ...manifests])('a release changes one line of %s', (manifest) => {
  using folder = temporaryFolder();
  const copy = join(folder.path, 'manifest');
  cpSync(manifest, copy);
  setVersion(copy, '98.7.6');
  const before = readFileSync(manifest, 'utf8').split('\n');
  const after = readFileSync(copy, 'utf8').split('\n');
  expect(after.filter((line, at) => line !== before[at])).toEqual([
    expect.stringMatching(/version.*"98\.7\.6"/),
  ]);
});

test.each(['1.0.0', 'v1.0.0/..'])('./release.sh refuses %s', (tag) => {
  expect(spawnSync('./release.sh', [tag], { encoding: 'utf8' })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('usage: scripts/release.sh vX.Y.Z'),
  });
});
