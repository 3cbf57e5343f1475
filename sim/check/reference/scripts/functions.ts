/**
 * FUNCTION and FCALL for the libraries of known-libraries.ts, following
 * docs/internals/formats/catalog.md.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { CATALOG, NEVER } from '../key-space.ts';
import { integerOf } from '../values.ts';
import { fail, OK, type Reply, type Rows, type Run, upper } from '../words/row.ts';
import { DUMPS, dumpOf, type KnownLibrary, LIBRARIES } from './known-libraries.ts';
import { type Find, runKnown, shaOf } from './rows.ts';

const FLAG_BITS = { none: 1, 'no-writes': 3, 'allow-oom': 5 };

function recordOf({ name, source, functions }: KnownLibrary): string {
  const rows = functions.map((it) => `["${it.name}",${FLAG_BITS[it.flag ?? 'none']},null]`);
  return `${shaOf(source)}["${name}",[${rows}]]\n${source}`;
}

const BY_RECORD = new Map(LIBRARIES.map((library) => [recordOf(library), library]));

function loaded(draft: Draft): KnownLibrary[] {
  const lines = (draft.text('libraries', CATALOG) ?? '').split('\n').slice(0, -1);
  return lines.map((line) => BY_RECORD.get(draft.text(`library ${line.split(' ')[0]}`, CATALOG)!)!);
}

/** Makes these the group's libraries. Returns the bytes that this adds. */
function keep(draft: Draft, libraries: readonly KnownLibrary[]): number {
  const names = libraries.flatMap(({ functions }) => functions.map(({ name }) => name));
  const twice = names.find((name, at) => names.indexOf(name) < at);
  if (twice !== undefined) fail(`Function ${twice} already exists`);
  let added = 0;
  const write = (key: string, value: string | null): void => {
    const old = draft.text(key, CATALOG);
    if (old !== undefined) added -= key.length + old.length + 64;
    if (value === null) draft.remove(key, CATALOG);
    else draft.put(key, value, NEVER, CATALOG);
    if (value !== null) added += key.length + value.length + 64;
  };
  const before = loaded(draft);
  const gone = before.filter((it) => !libraries.includes(it));
  const come = libraries.filter((it) => !before.includes(it));
  for (const library of [...gone, ...come]) {
    const stays = come.includes(library);
    for (const { name, flag } of library.functions) {
      const value = `${name} ${FLAG_BITS[flag ?? 'none']} ${library.name}`;
      write(`function ${name.toLowerCase()}`, stays ? value : null);
    }
    write(`library ${library.name}`, stays ? recordOf(library) : null);
  }
  const lines = libraries.map((it) => {
    const count = it.functions.length;
    return `${it.name} ${count} ${recordOf(it).length + 128 * count}\n`;
  });
  if (gone.length + come.length > 0) write('libraries', lines.sort().join(''));
  return added;
}

function change(draft: Draft, libraries: readonly KnownLibrary[]): Reply {
  draft.request.libraryBytes += keep(draft, libraries);
  return OK;
}

const without = (libraries: readonly KnownLibrary[], others: readonly { name: string }[]) =>
  libraries.filter((it) => others.every(({ name }) => name !== it.name));

const load: Run = (draft, ...words) => {
  const source = words.pop()!;
  const unknown = words.find((word) => upper(word) !== 'REPLACE');
  if (unknown !== undefined) fail(`Unknown option given: ${unknown}`);
  const library = LIBRARIES.find((it) => it.source === source) ?? fail('Missing library metadata');
  const others = without(loaded(draft), [library]);
  if (words.length === 0 && others.length < loaded(draft).length) {
    fail(`Library '${library.name}' already exists`);
  }
  if (library.functions.length === 0) fail('No functions registered');
  change(draft, [...others, library]);
  return library.name;
};

const remove: Run = (draft, name) => {
  const others = without(loaded(draft), [{ name: name! }]);
  return others.length < loaded(draft).length ? change(draft, others) : fail('Library not found');
};

const flush: Run = (draft, ...options) => {
  if (options.length > 1) {
    fail("unknown subcommand or wrong number of arguments for 'FLUSH'. Try FUNCTION HELP.");
  }
  const isValid = options.every((it) => /^A?SYNC$/.test(upper(it)));
  return isValid ? change(draft, []) : fail('FUNCTION FLUSH only supports SYNC|ASYNC option');
};

const restore: Run = (draft, payload, policy = 'APPEND') => {
  const added = DUMPS.get(payload!) ?? fail('DUMP payload version or checksum are wrong');
  const before = policy === 'FLUSH' ? [] : loaded(draft);
  const existing = added.find(({ name }) => before.some((it) => it.name === name));
  if (policy === 'APPEND' && existing) fail(`Library ${existing.name} already exists`);
  return change(draft, [...without(before, added), ...added]);
};

const adopt: Run = (draft, revision, ...records) => {
  if (draft.group === 0) fail('group 0 adopts no libraries');
  if (Number(revision) <= Number(draft.text('adopted', CATALOG) ?? 0)) return OK;
  keep(
    draft,
    records.map((record) => BY_RECORD.get(record)!),
  );
  draft.put('adopted', revision!, NEVER, CATALOG);
  return OK;
};

const map = (fields: Readonly<Record<string, Reply>>): Reply => ({ pairs: Object.entries(fields) });

const list: Run = (draft, ...options) =>
  loaded(draft)
    .filter(({ name }) => !options.includes('LIBRARYNAME') || name.startsWith('m'))
    .map(({ name, functions, source }) =>
      map({
        library_name: name,
        engine: 'LUA',
        functions: functions.map(({ name, flag }) =>
          map({ name, description: null, flags: { members: flag ? [{ simple: flag }] : [] } }),
        ),
        ...(options.includes('WITHCODE') ? { library_code: source } : {}),
      }),
    );

const stats: Run = (draft) => {
  const libraries = loaded(draft);
  const functions = libraries.flatMap((it) => it.functions);
  const LUA = map({ libraries_count: libraries.length, functions_count: functions.length });
  return map({ running_script: null, engines: map({ LUA }) });
};

const offer: Run = (draft) => [
  `${draft.find('libraries', CATALOG)?.revision ?? 0}`,
  ...loaded(draft).map(recordOf),
];

const call =
  (find: Find, isReadOnly: boolean): Run =>
  (draft, name, numkeys, ...rest) => {
    const isNamed = (it: { name: string }): boolean => upper(it.name) === upper(name);
    const { functions } =
      loaded(draft).find((it) => it.functions.some(isNamed)) ?? fail('Function not found');
    const count = Number(integerOf(numkeys!) ?? fail('Bad number of keys provided'));
    const at = functions.findIndex(isNamed);
    const known = functions[at]!;
    const place = `${known.name}, on @user_function:${at + 3}`;
    return runKnown(draft, find, () => ({ ...known, flag: known.flag ?? '', place }), {
      count,
      rest,
      isReadOnly,
    });
  };

export const functionRows = (find: Find): Rows => ({
  FCALL: [-3, 'write', call(find, false), SINCE.functions],
  FCALL_RO: [-3, 'read', call(find, true), SINCE.functions],
  'FUNCTION LOAD': [-3, 'write', load, SINCE.functions],
  'FUNCTION DELETE': [3, 'free', remove, SINCE.functions],
  'FUNCTION FLUSH': [-2, 'free', flush, SINCE.functions],
  'FUNCTION RESTORE': [-3, 'write', restore, SINCE.functions],
  'FUNCTION LIST': [-2, 'read', list, SINCE.functions],
  'FUNCTION STATS': [2, 'read', stats, SINCE.functions],
  'FUNCTION DUMP': [
    2,
    'read',
    (draft) => dumpOf(loaded(draft).map((it) => it.source)),
    SINCE.functions,
  ],
  'FUNCTION OFFER': [2, 'read', offer, SINCE.functions],
  'FUNCTION ADOPT': [-3, 'free', adopt, SINCE.functions],
});
