/** Outside the folders that define commands, code asks a command's row what to do, and not its name. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { COMMANDS } from '../../src/core/protocol/resp/table.ts';
import { productFiles } from './sources.ts';

/** The file of each check and its reason. What several commands share belongs in a flag or a trait. */
const ALLOWED = [
  // Where workers pop with BRPOP, RPUSH puts a job back. Of all writes of strings, only SET NX takes a lock.
  'after-pop.ts',
  'after-pop.ts',
  'arrival.ts',
  // POST and Host: are no commands. They show that a browser has sent HTTP.
  'dispatch.ts',
  // FLUSHALL empties every database, so an importer counts all their keys before it follows one.
  'importer.ts',
  // An import of a Redis Cluster starts over after FT.DROPINDEX, and says so in other words than after a flush.
  'importer.ts',
  // It is a faster way to run MGET, and no other command.
  'mget.ts',
  // An EXEC with the wrong number of words has no row, but ends its transaction.
  'multi.ts',
  // Subscriptions and tracking begin only when EXEC is answered, which is too late for the queued commands.
  'multi.ts',
  'multi.ts',
  'multi.ts',
  // Only FT.CREATE has the prefixes that decide an index's group.
  'routing.ts',
  // The first word of EVAL is a source, that of EVALSHA a hash, and that of FCALL a name.
  'script-interests.ts',
  // After a SELECT that is invalid, the rest of a piped script would run in another database.
  'script.ts',
  // The doctor looks for the limit that is called `memory`, which is no command.
  'store.ts',
  // Only QUIT closes a connection because the client has asked for it.
  'stream.ts',
  // CLIENT CACHING lasts through every subcommand of CLIENT.
  'tracking.ts',
  // Only FT.CREATE has a schema, which an importer checks before it sends anything.
  'units.ts',
];

/** It runs no command. It stands before the test server's nodes, and guesses what a program means. */
const OBSERVER = 'src/test-server/dialects/resp.ts';

/** This folder defines the commands of Redis' stream of changes, some of which have no row here. */
const REPLAYED = 'src/transfer/replayed/';

const NAMES = new Set(COMMANDS.flatMap(({ name }) => [name, name.split('|')[0]!]));
const NAME = `'(?:${[...NAMES].map((name) => name.replace('|', '\\|')).join('|')})'`;

const FORMS = [
  /\.(is|oneOf)\(0,/,
  /\bname [!=]== '[A-Z]+'|'[A-Z]+'\]\.includes\(name\)/,
  new RegExp(`\\bname [!=]== ${NAME}`),
  new RegExp(`words\\[0\\].* [!=]== ${NAME}`, 'i'),
  new RegExp(`new Set(<string>)?\\(\\[${NAME}[,\\]]`),
  /(command|row)[?!]?\.name\.(startsWith|endsWith|includes)\('[a-z]/,
  /(switch |\.has|\.get|\.includes|\.test)\((command|row)[?!]?\.name\)/,
];

const isCheck = (line: string): boolean => FORMS.some((form) => form.test(line));

/** Other files have names of settings, files or users. */
const SEES_COMMANDS =
  /(commands\/(row|arguments|payload[a-z-]*)|payload-reader|apply\/table)\.ts'|\/(local|summary)\.ts'/;

test('each check of a command name has a reason', () => {
  const found = productFiles('src')
    .filter((file) => !/^src\/core\/(commands|features)\/|\/testing\//.test(file))
    .filter((file) => file !== OBSERVER && !file.startsWith(REPLAYED))
    .flatMap((file) => {
      const text = readFileSync(file, 'utf8');
      const lines = text.split('\n');
      const seesCommands = /^src\/(node|cli\/client)\//.test(file) || SEES_COMMANDS.test(text);
      const checks = lines.filter(seesCommands ? isCheck : (it) => FORMS[0]!.test(it));
      return checks.map((line) => [basename(file), line.trim()] as const);
    });
  expect(found.map(([file]) => file).sort(), found.join('\n')).toEqual(ALLOWED);
});

test.each([
  "if (command.name === 'script|load') loads++;",
  "const isGroup = args.is(0, 'XREADGROUP');",
  "if (words[0]!.toUpperCase() === 'GROUPS') {",
  "const BY_KEY = new Set(['mget', 'del']);",
  "const isMany = command.name.endsWith('mpop');",
  'if (FORESEEN.has(command.name)) return;',
])('it finds %s', (line) => expect(isCheck(line)).toBe(true));
