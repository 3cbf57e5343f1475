/** Holds the map in docs/internals/architecture.md, and the rules for folders, against the tree. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, test } from 'vitest';

import { NODE_ORDER, OPERATOR_ORDER, RUNTIME_ORDER } from '../../.dependency-cruiser.mjs';

const ROOT = join(import.meta.dirname, '../..');
const FILES_MAX = 30;
/** The map names every folder directly in these. */
const LISTED = [
  ...['src/', 'src/core/', 'src/node/', 'src/runtime/', 'src/backup/', 'src/transfer/'],
  'src/operator/',
  ...['sim/', 'sim/workloads/', 'sim/scenarios/', 'sim/check/'],
];

/** An indented name is inside the last name that is not. */
function mappedFolders(): string[] {
  const page = readFileSync(join(ROOT, 'docs/internals/architecture.md'), 'utf8');
  const map = /^## Map\n\n```\n(.*?)^```/ms.exec(page)![1]!;
  let parent = '';
  return [...map.matchAll(/^( {2})?([\w/-]+\/) /gm)].map(([, indent, name]) => {
    if (indent === undefined) parent = name!;
    return indent === undefined ? parent : parent + name;
  });
}

const foldersIn = (folder: string): string[] =>
  readdirSync(join(ROOT, folder), { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== 'testdata')
    .map(({ name }) => `${folder}${name}/`);

const treeOf = (folder: string): string[] => [folder, ...foldersIn(folder).flatMap(treeOf)];

const sourcesIn = (folder: string): string[] =>
  readdirSync(join(ROOT, folder)).filter((name) => /(?<!\.test)\.ts$/.test(name));

const mapped = mappedFolders();

test('every folder of the map exists', () => {
  expect(mapped.filter((folder) => !existsSync(join(ROOT, folder)))).toEqual([]);
});

test.each(LISTED)('the map has every folder in %s', (parent) => {
  const folders = foldersIn(parent).filter((folder) => !folder.endsWith('/testing/'));
  expect(folders.filter((folder) => !mapped.includes(folder))).toEqual([]);
});

test('the map lists the folders of the node in the order of the import rules', () => {
  const folders = mapped.filter((folder) => /^src\/node\/./.test(folder));
  expect(folders).toEqual(NODE_ORDER.map((name) => `src/node/${name}/`));
});

test.each([
  ['src/runtime/', RUNTIME_ORDER],
  ['src/operator/', OPERATOR_ORDER],
])('the map lists the folders of %s in the order of the import rules', (top, order) => {
  const folders = mapped.filter((folder) => folder.startsWith(top) && folder !== top);
  expect(folders).toEqual(order.map((name) => `${top}${name}/`));
});

test(`no folder of src has over ${FILES_MAX} source files`, () => {
  expect(treeOf('src/').filter((folder) => sourcesIn(folder).length > FILES_MAX)).toEqual([]);
});

test('no two files of a folder differ only by an "s"', () => {
  const twins = treeOf('src/').flatMap((folder) => {
    const names = sourcesIn(folder);
    const hasTwin = (name: string): boolean =>
      [...name.matchAll(/s/g)].some(({ index }) =>
        names.includes(name.slice(0, index) + name.slice(index + 1)),
      );
    return names.filter(hasTwin).map((name) => folder + name);
  });
  expect(twins).toEqual([]);
});
