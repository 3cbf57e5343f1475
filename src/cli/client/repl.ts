/** The interactive prompt, with history and completion. */
import { on } from 'node:events';
import { createInterface, type Interface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { addressText } from '../../client/address.ts';
import type { Client } from '../../client/client.ts';
import { VERSION } from '../version.ts';
import { COMMAND_NAMES, type Parsed } from './grammar.ts';
import { HISTORY_LINES_MAX, loadHistory, saveHistory } from './history.ts';
import { Multiline } from './multiline.ts';
import type { Printer } from './printer.ts';
import { toByteString } from './quoting.ts';

export const PROMPT = 'apex> ';
const CONTINUATION_PROMPT = 'json> ';
/** Reading from the terminal pauses when this many commands are queued. */
const TYPED_AHEAD_MAX = 1024;

export interface Terminal {
  readonly input: Readable;
  readonly output: Writable;
  readonly historyFile: string;
}

export async function runRepl(terminal: Terminal, client: Client, printer: Printer): Promise<void> {
  const { input, output } = terminal;
  let history = loadHistory(terminal.historyFile);
  const prompt = createInterface({
    input,
    output,
    prompt: PROMPT,
    history,
    historySize: HISTORY_LINES_MAX,
    removeHistoryDuplicates: true,
    completer: complete,
    terminal: true,
  });
  const multiline = new Multiline();
  prompt.on('history', (lines: string[]) => {
    // The further lines of a value are not commands.
    if (multiline.isOpen) lines.splice(0, lines.length, ...history);
    else history = [...lines];
  });
  clearOnInterrupt(prompt, multiline);
  keepSeparators(prompt, multiline);
  output.write(`apex-kv ${VERSION} at ${addressText(client.address)}; HELP lists the commands\n`);
  // The input may end while a command is under way.
  let isOpen = true;
  prompt.once('close', () => {
    isOpen = false;
  });
  prompt.prompt();
  for await (const [parsed] of commandsOf(prompt, multiline)) {
    if (!(await perform(parsed, client, printer))) break;
    if (isOpen) prompt.prompt(true);
  }
  prompt.close();
  saveHistory(terminal.historyFile, history);
}

/** Lines are joined as they come, so that Ctrl-C and Tab act on what the screen shows. */
function commandsOf(prompt: Interface, multiline: Multiline): AsyncIterable<[Parsed]> {
  prompt.on('line', (line) => {
    const parsed = multiline.add(toByteString(line));
    prompt.setPrompt(parsed === null ? CONTINUATION_PROMPT : PROMPT);
    if (parsed === null) prompt.prompt();
    else prompt.emit('command', parsed);
  });
  prompt.once('close', () => cancelValue(prompt, multiline));
  const options = { close: ['close'], highWaterMark: TYPED_AHEAD_MAX };
  return on(prompt, 'command', options) as AsyncIterable<[Parsed]>;
}

function cancelValue(prompt: Interface, multiline: Multiline): void {
  if (!multiline.isOpen) return;
  prompt.setPrompt(PROMPT);
  prompt.emit('command', multiline.cancel());
}

/** Returns false to quit. */
async function perform(parsed: Parsed, client: Client, printer: Printer): Promise<boolean> {
  switch (parsed.kind) {
    case 'quit':
      return false;
    case 'help':
      printer.help(parsed.text);
      return true;
    case 'mistake':
      printer.mistake(parsed);
      return true;
    case 'request':
      printer.answer(parsed, await client.call(parsed.request));
      return true;
    case 'empty':
      return true;
  }
}

/** Ctrl-C drops the line and an open value. If there is neither, it quits. */
function clearOnInterrupt(prompt: Interface, multiline: Multiline): void {
  prompt.on('SIGINT', () => {
    if (prompt.line === '' && !multiline.isOpen) {
      prompt.close();
      return;
    }
    prompt.write(null, { ctrl: true, name: 'e' });
    prompt.write(null, { ctrl: true, name: 'u' });
    cancelValue(prompt, multiline);
  });
}

/** Readline's legacy methods. Node's own REPL overrides them too. */
interface Typed {
  _ttyWrite(text: string | undefined, key: object): void;
  _insertString(text: string): void;
}

/** Readline treats U+2028 and U+2029 as line ends. In a pasted value they are data. */
function keepSeparators(prompt: Interface, multiline: Multiline): void {
  const typed = prompt as unknown as Typed;
  const write = typed._ttyWrite.bind(prompt);
  typed._ttyWrite = (text, key) => {
    const isIndent = text === '\t' && multiline.isOpen;
    if (isIndent || text === '\u2028' || text === '\u2029') typed._insertString(text);
    else write(text, key);
  };
}

/** Completes command names only. */
export function complete(line: string): [string[], string] {
  const typed = line.trimStart();
  if (/\s/.test(typed)) return [[], line];
  const fitting = COMMAND_NAMES.filter((name) => name.startsWith(typed.toUpperCase()));
  return [fitting.map((name) => `${name} `), typed];
}
