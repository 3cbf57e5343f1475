/** Draws the commands about scripts. The scripts are those that the reference store knows. */
import { DEFAULT_SETTINGS } from '../../../src/core/settings.ts';
import type { Settings } from '../../../src/core/types.ts';
import { NODE_CALLS } from '../../check/reference/scripts/about-nodes.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { DUMPS, LIBRARIES } from '../../check/reference/scripts/known-libraries.ts';
import { shaOf } from '../../check/reference/scripts/rows.ts';
import type { Stream } from '../../world/streams.ts';

type Name = keyof typeof FAMILY;

/** The words after the script. `command` stands for any command on keys. */
const WORDS: Readonly<Record<Name, string>> = {
  call: '1 key command',
  pcall: '0 command',
  noWrites: '0 command',
  quoted: '0 command',
  allowOom: '1 key command',
  unlock: '1 key value',
  move: '2 key key value',
  stamp: '1 key',
  raise: '1 key',
  trace: '1 key',
  longBefore: '1 key command',
  longAfter: '1 key command',
  longBetween: '2 key key value',
  loop: '1 key',
  protectedLoop: '1 key',
  commandLoop: '1 key',
  readLoop: '1 key',
  broken: '0',
};

const NAMES = Object.keys(WORDS) as Name[];
/** These need a small budget: the reference knows that they exceed one. */
const LONG: readonly Name[] = ['longBefore', 'longAfter', 'longBetween'];
/** How often a drawn runaway script is sent. It undoes the other commands of its call, and the last two are slow. */
const RUNAWAY_PERMILLE: Partial<Record<Name, number>> = {
  loop: 500,
  protectedLoop: 500,
  commandLoop: 40,
  readLoop: 20,
};
const USUAL: readonly Name[] = ['call', 'call', 'call', 'pcall', 'trace'];
const SHAS = new Map(NAMES.map((name) => [name, shaOf(FAMILY[name].source)]));

const FUNCTION_PERMILLE = 350;
const FUNCTION_NAMES = LIBRARIES.flatMap(({ functions }) => functions.map(({ name }) => name));
const FUNCTION_READS = ['LIST', 'LIST WITHCODE', 'LIST LIBRARYNAME M*', 'STATS', 'DUMP', 'OFFER'];

/** Small, so that a runaway script ends soon. */
export const SCRIPT_BUDGETS = [100_000, 200_000] as const;

export interface ScriptMix {
  /** The share of the commands that are about scripts. */
  readonly permille: number;
  readonly hasRunaways: boolean;
}

export const NO_SCRIPTS: ScriptMix = { permille: 0, hasRunaways: false };

/** Loaded scripts alone would fill the smallest quotas, for the rest of the run. */
export function scriptMixOf(first: Pick<Settings, 'quotaBytes' | 'scriptBudget'>): ScriptMix {
  if (first.quotaBytes < DEFAULT_SETTINGS.quotaBytes) return NO_SCRIPTS;
  return { permille: 350, hasRunaways: first.scriptBudget <= Math.max(...SCRIPT_BUDGETS) };
}

export interface ScriptSetting {
  readonly hasRunaways: boolean;
  readonly isWrite: boolean;
  readonly hasFunctions: boolean;
  /** With several groups, a node takes such a change only alone. */
  readonly mayChangeLibraries: boolean;
  /** Expands a template of random-calls.ts. */
  expand(template: string): string[];
  /** The words of a command on keys. */
  command(): string[];
}

export function drawScriptCommand(stream: Stream, setting: ScriptSetting): string[] {
  if (setting.hasFunctions && stream.permille(FUNCTION_PERMILLE)) {
    return drawFunctionCommand(stream, setting);
  }
  let name: Name;
  do name = stream.pick(stream.permille(400) ? USUAL : NAMES);
  while (!isAllowed(stream, setting, name));
  const { source } = FAMILY[name];
  const sha = stream.permille(50) ? SHAS.get(name)!.toUpperCase() : SHAS.get(name)!;
  const kind = stream.below(100);
  if (kind < 5) return ['SCRIPT', 'EXISTS', sha, stream.pick([...SHAS.values(), '?'])];
  if (setting.isWrite && kind < 15) return ['SCRIPT', 'LOAD', source];
  if (setting.isWrite && kind < 17) return ['SCRIPT', 'FLUSH', ...setting.expand('flushing')];
  const words = drawWords(stream, setting, name);
  const isReadOnly = !setting.isWrite || stream.permille(100);
  const isBySha = stream.permille(500);
  const command = `EVAL${isBySha ? 'SHA' : ''}${isReadOnly ? '_RO' : ''}`;
  return [command, isBySha ? sha : source, ...words];
}

function drawWords(stream: Stream, setting: ScriptSetting, name: Name): string[] {
  const words = WORDS[name].split(' ').flatMap((word) => {
    if (word !== 'command') return setting.expand(word);
    return stream.permille(30) ? stream.pick(NODE_CALLS) : cheapCommand(setting);
  });
  if (stream.permille(30)) words[0] = stream.pick(['-1', '99', '?']);
  return words;
}

/** Most of them load a library, so that there are functions to call. */
export function drawLibraryChange(stream: Stream): string[] {
  const kind = stream.below(100);
  if (kind < 6) return ['FUNCTION', 'DELETE', stream.pick(['main', 'side', 'Main'])];
  if (kind < 10) return ['FUNCTION', 'FLUSH', ...stream.pick([[], ['ASYNC'], ['?']])];
  if (kind < 25) {
    const policy = stream.pick([[], ['APPEND'], ['REPLACE'], ['FLUSH']]);
    return ['FUNCTION', 'RESTORE', stream.pick([...DUMPS.keys(), '?']), ...policy];
  }
  const options = stream.pick([[], ['REPLACE'], ['REPLACE'], ['replace'], ['?']]);
  return ['FUNCTION', 'LOAD', ...options, stream.pick([...LIBRARIES.map((it) => it.source), '?'])];
}

function drawFunctionCommand(stream: Stream, setting: ScriptSetting): string[] {
  const kind = stream.below(100);
  if (kind < 8) return `FUNCTION ${stream.pick(FUNCTION_READS)}`.split(' ');
  if (kind < 28 && setting.isWrite && setting.mayChangeLibraries) return drawLibraryChange(stream);
  let name: string;
  /** The script that takes the same words. */
  let like: Name;
  do {
    name = !setting.isWrite && stream.permille(700) ? 'noWrites' : stream.pick(FUNCTION_NAMES);
    like = name === 'count' || name === 'version' ? 'trace' : (name as Name);
  } while (!isAllowed(stream, setting, like));
  const command = setting.isWrite && !stream.permille(50) ? 'FCALL' : 'FCALL_RO';
  const spelled = stream.permille(100) ? name.toUpperCase() : name;
  return [command, spelled, ...drawWords(stream, setting, like)];
}

/** The reference counts no fuel, so a command must not come near a budget. */
function cheapCommand(setting: ScriptSetting): string[] {
  for (;;) {
    const words = setting.command();
    if (!['KEYS', 'SCAN', 'LCS', 'INCRBYFLOAT', 'HINCRBYFLOAT'].includes(words[0]!)) return words;
  }
}

function isAllowed(stream: Stream, { isWrite, hasRunaways }: ScriptSetting, name: Name): boolean {
  const permille = RUNAWAY_PERMILLE[name];
  if (permille === undefined) return hasRunaways || !LONG.includes(name);
  return hasRunaways && isWrite && stream.permille(permille);
}
