/** The rules for the views of src/node, which src/node/common.ts explains. The import rules add the order of the folders. */
import { globSync, readFileSync } from 'node:fs';

import * as ts from 'typescript/ast';
import { expect, test } from 'vitest';
import { parse } from './syntax.ts';

type Sources = Readonly<Record<string, string>>;

const SOURCES: Sources = Object.fromEntries(
  globSync('src/node/{common,*/view}.ts').map((file) => [file, readFileSync(file, 'utf8')]),
);
const PICK = /^Pick<\w+Fields,(\|?'\w+')+>$/;

function declarationsOf(source: string) {
  const { statements } = parse(source);
  const owned = statements
    .filter(ts.isInterfaceDeclaration)
    .filter(({ name }) => /(Fields|View)$/.test(name.text));
  const views = statements.filter(ts.isTypeAliasDeclaration).map(({ name, type }) => ({
    name: name.text,
    terms: (ts.isIntersectionTypeNode(type) ? type.types : [type]).map((term) =>
      term.getText().replace(/\s/g, ''),
    ),
  }));
  return { owned, views: views.filter(({ name }) => name.endsWith('View')) };
}

function violations(sources: Sources): string[] {
  const files = Object.entries(sources).map(([file, text]) => ({ file, ...declarationsOf(text) }));
  // A folder's own view is the last one in its file.
  const narrowViews = files.flatMap(({ file, views }) =>
    (file.endsWith('/view.ts') ? views.slice(0, -1) : views).map(({ name }) => name),
  );
  const found: string[] = [];
  const fields = new Set<string>();
  for (const { owned, views } of files) {
    for (const { name, members, heritageClauses } of owned) {
      if (heritageClauses !== undefined) found.push(`${name.text} inherits`);
      for (const field of members.map(
        (member) => /^(?:readonly )?(\w+)/.exec(member.getText())![1]!,
      )) {
        if (fields.has(field)) found.push(`${field} is declared twice`);
        fields.add(field);
      }
    }
    const allowed = ['CommonView', ...narrowViews, ...owned.map(({ name }) => name.text)];
    for (const { name, terms } of views) {
      const forbidden = terms.filter((term) => !allowed.includes(term) && !PICK.test(term));
      found.push(...forbidden.map((term) => `${name} includes ${term}`));
    }
  }
  return found;
}

test('a view has only its own fields, fields that it picks by name, and narrow views', () => {
  expect(Object.keys(SOURCES).length).toBeGreaterThan(20);
  expect(violations(SOURCES)).toEqual([]);
});

test.each([
  ['type NewView = StorageView', 'NewView includes StorageView'],
  ['type NewView = CommonView & StorageFields', 'NewView includes StorageFields'],
  ["type NewView = Omit<StorageFields, 'space'>", "NewView includes Omit<StorageFields,'space'>"],
  ['interface Needed { etcd: null }; type NewView = Needed', 'NewView includes Needed'],
  ['type NewView = CommonView & { etcd: null }', 'NewView includes {etcd:null}'],
  ['interface NewFields { etcd: null }', 'etcd is declared twice'],
  ['interface NewView extends StorageView {}', 'NewView inherits'],
])('`%s` is rejected', (source, violation) => {
  expect(violations({ ...SOURCES, 'src/node/new/view.ts': source })).toEqual([violation]);
});
