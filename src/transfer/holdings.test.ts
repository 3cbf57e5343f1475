import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { HOLDINGS } from '../core/apply/features.ts';

/** Null: the record describes the cluster itself, so no tool takes it to another one. */
const RECORDS: Record<string, string | null> = {
  adopted: 'functions',
  exhausted: null,
  follow: null,
  'follow-earlier': null,
  'follow-report': null,
  'follow-users': 'users',
  indexes: 'indexes',
  libraries: 'functions',
  members: null,
  notify: 'settings',
  placement: 'settings',
  restore: null,
  revoked: 'users',
  search: 'search indexes',
  users: 'users',
};

test("each of the catalog's records belongs to a part, or to the cluster itself", () => {
  const names = globSync(join(import.meta.dirname, '../core/**/*.ts')).flatMap(
    (file) => readFileSync(file, 'utf8').match(/(?<=_RECORD = \w+Bytes\(')[^']+/g) ?? [],
  );
  expect(names.sort()).toEqual(Object.keys(RECORDS).sort());
  const parts = [null, 'settings', 'users', ...HOLDINGS.map(({ name }) => name)];
  expect(parts).toEqual(expect.arrayContaining(Object.values(RECORDS)));
});
