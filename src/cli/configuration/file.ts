/**
 * `kv serve --config FILE`: gives the flags the values that a YAML file has for them.
 *
 * 1. The keys are the names of the flags, and each flag's own parser reads its value.
 * 2. A flag wins over a variable, and a variable over the file. An empty variable does not: an
 *    unfilled `APEX_TLS=` must not turn off what the file requires.
 * 3. For the same reason, a key without a value is an error unless something overrides it.
 */
import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { type Command, InvalidArgumentError, type Option } from 'commander';
import { findSetting } from '../../core/setting-table.ts';
import { suggestion } from '../options/suggestion.ts';
import { type Entry, entriesIn, lineError, readTextFile } from './entries.ts';
import { foreignHint } from './foreign-names.ts';
import { PASSWORD_VARIABLE, variableOf } from './variables.ts';

export interface AppliedFile {
  /** `FILE:LINE` for each flag that took its value from the file. */
  readonly origins: ReadonlyMap<string, string>;
  /** One for each value that a variable replaced. An image's variables are easily overlooked. */
  readonly warnings: readonly string[];
}

/** Throws BAD_CONFIG. `options` are all of serve's, of which `command` may lack some. */
export function applyFile(command: Command, options: readonly Option[]): AppliedFile {
  const path: string = command.getOptionValue('config') ?? '';
  const origins = new Map<string, string>();
  const warnings: string[] = [];
  const keys = options.filter((option) => option.name() !== 'config');
  for (const { line, key, value } of path ? entriesIn(readTextFile(path)) : []) {
    const where = `${path}:${line}`;
    const option = keys.find((it) => it.name() === key);
    if (option === undefined) {
      throw lineError(
        path,
        line,
        unknownKeyText(
          key,
          keys.map((it) => it.name()),
        ),
      );
    }
    const attribute = option.attributeName();
    const isFlag = command.getOptionValueSource(attribute) === 'cli';
    const variable = overridingVariable(command, option);
    if (isUnfilled(option, value) && (isFlag || variable !== null)) continue;
    const read = readValue(option, value);
    if (typeof read === 'string') throw lineError(path, line, `${key} is invalid. ${read}`);
    // The --timeout of `kv doctor machine` has the same name as serve's, and another meaning.
    const isShared = command.options.some((it) => it.description === option.description);
    if (isFlag || !isShared) continue;
    if (variable === null) {
      command.setOptionValueWithSource(attribute, read.value, 'config');
      origins.set(key, where);
    } else if (!isDeepStrictEqual(command.getOptionValue(attribute), read.value)) {
      warnings.push(`the variable ${variable} overrides ${key} in ${where}`);
    }
  }
  return { origins, warnings };
}

function overridingVariable(command: Command, option: Option): string | null {
  const names = [
    ...(command.getOptionValueSource(option.attributeName()) === 'env'
      ? [variableOf(option.name())]
      : []),
    ...(option.name() === 'requirepass-file' ? [PASSWORD_VARIABLE] : []),
  ];
  return names.find((name) => process.env[name]) ?? null;
}

/** Shows only the key's first word, since a line such as `requirepass a: b` is a pair too. */
function unknownKeyText(key: string, keys: readonly string[]): string {
  const [word = ''] = key.split(/[\s=:]/);
  const name = word
    .replace(/^(--|APEX_)/, '')
    .replace(/(?<=[a-z])(?=[A-Z])|[_.]/g, '-')
    .toLowerCase();
  const near = suggestion(name, keys) ?? findSetting(word)?.name;
  const foreign = near === name ? null : foreignHint(name, keys);
  const hint = foreign ?? (near && `Did you mean ${near}?`);
  return `the key ${word} is unknown.${hint ? ` ${hint}` : ''}`;
}

/** Returns what the flag's parser makes of a value, or a sentence that says what is wrong. */
export function readValue(option: Option, given: Entry['value']): { value: unknown } | string {
  if (isUnfilled(option, given)) return 'It has no value: give it one, or remove the line.';
  if (typeof given !== 'string' && !/<(list|patterns)>/.test(option.flags)) {
    return 'Expected one value, not a list.';
  }
  const text = typeof given === 'string' ? given : listText(option, given);
  const read = mistakeIn(option, text) ?? parse(option, text);
  if (typeof read !== 'string' || !/^(yes|no|true|false|on|off)$/i.test(text)) return read;
  return parse(option, /^(yes|true|on)$/i.test(text) ? 'on' : 'off');
}

/** A template leaves `""` for a missing value. For these keys, that would open the node. */
const isUnfilled = (option: Option, value: Entry['value']): value is null | '' =>
  value === null || (value === '' && ['listen', 'admin-password-file'].includes(option.name()));

/** The flags' parsers take these texts, but the node would fail later or use a wrong folder. */
function mistakeIn(option: Option, text: string): string | null {
  if (/<(dir|file)>/.test(option.flags) && /^[~$]|\$\{/.test(text)) {
    return 'The file does not expand ~ or variables. Write the whole path.';
  }
  if (/<(address|host)>/.test(option.flags) && isIP(text) === 0 && /[\s:,/*$]/.test(text)) {
    return 'Expected one host name or address, without a port or brackets.';
  }
  return null;
}

/** An item of a setting's list may hold any character, so that list is passed as JSON. */
function listText(option: Option, items: readonly string[]): string {
  const kind = findSetting(option.name())?.kind;
  if (kind === undefined) return items.join();
  const words = items.join(' ');
  return kind.accepts(items) ? JSON.stringify(items) : words;
}

function parse(option: Option, text: string): { value: unknown } | string {
  try {
    return { value: option.parseArg === undefined ? text : option.parseArg(text, undefined) };
  } catch (error) {
    if (error instanceof InvalidArgumentError) return error.message;
    throw error;
  }
}
