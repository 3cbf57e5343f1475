/** The interactive prompt, with history and completion. */

import { on } from 'node:events';
import { createInterface, type Interface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { secretCommandOf } from '../../client/command-text.ts';
import { toByteString } from '../../terminal/quoting.ts';
import { VERSION } from '../version.ts';
import type { Parsed } from './grammar.ts';
import { complete } from './help.ts';
import { HISTORY_LINES_MAX, loadHistory, saveHistory } from './history.ts';
import { isEndless, runAndPrint, type Shell } from './listen.ts';
import { Multiline } from './multiline.ts';

/** Reading from the terminal pauses when this many commands are queued. */
const TYPED_AHEAD_MAX = 1024;

export interface Terminal {
  readonly input: Readable;
  readonly output: Writable;
  readonly historyFile: string;
  /** For the greeting. */
  readonly address: string;
}

export async function runRepl(terminal: Terminal, shell: Shell): Promise<void> {
  const { interpreter, printer } = shell;
  const { input, output } = terminal;
  const history = loadHistory(terminal.historyFile);
  const prompt = createInterface({
    input,
    output,
    history,
    historySize: HISTORY_LINES_MAX,
    removeHistoryDuplicates: true,
    completer: complete,
    terminal: true,
  });
  const multiline = new Multiline(shell.source);
  filterHistory(prompt, multiline, history);
  let endless: AbortController | null = null;
  prompt.on('SIGINT', () => (endless ? endless.abort() : interrupt(prompt, multiline)));
  keepSeparators(prompt, multiline);
  output.write(`apex-kv ${VERSION} at ${terminal.address}; HELP lists the commands\n`);
  // The input may end while a command is under way.
  let isOpen = true;
  prompt.once('close', () => {
    isOpen = false;
    endless?.abort();
  });
  const show = (): void => {
    prompt.setPrompt(multiline.isOpen ? multiline.prompt : interpreter.prompt);
    if (isOpen) prompt.prompt(true);
  };
  show();
  for await (const [parsed] of commandsOf(prompt, multiline)) {
    if (parsed.action.kind === 'quit') break;
    const stop = new AbortController();
    if (!isOpen) stop.abort();
    if (isEndless(parsed)) endless = stop;
    await runAndPrint(parsed, shell, stop.signal);
    endless = null;
    show();
  }
  prompt.close();
  printer.print({ name: '', key: null }, interpreter.end());
  saveHistory(terminal.historyFile, history);
}

/** `history` is readline's own list. It keeps whole commands, and none with a password. */
function filterHistory(prompt: Interface, multiline: Multiline, history: string[]): void {
  let before = [...history];
  prompt.on('history', () => {
    const isDropped = multiline.isOpen || secretCommandOf(history[0] ?? '') !== null;
    if (isDropped) history.splice(0, history.length, ...before);
    else before = [...history];
  });
  prompt.on('command', () => {
    const { asOneLine } = multiline.script;
    if (asOneLine === null) return;
    history[0] = history[0]?.startsWith(' ') ? ` ${asOneLine}` : asOneLine;
    before = [...history];
  });
}

/** Lines are joined as they come, so that Ctrl-C and Tab act on what the screen shows. */
function commandsOf(prompt: Interface, multiline: Multiline): AsyncIterable<[Parsed]> {
  prompt.on('line', (line) => {
    const parsed = multiline.add(toByteString(line));
    if (parsed !== null) {
      prompt.emit('command', parsed);
      return;
    }
    prompt.setPrompt(multiline.prompt);
    prompt.prompt();
  });
  prompt.once('close', () => cancelValue(prompt, multiline));
  const options = { close: ['close'], highWaterMark: TYPED_AHEAD_MAX };
  return on(prompt, 'command', options) as AsyncIterable<[Parsed]>;
}

function cancelValue(prompt: Interface, multiline: Multiline): void {
  if (multiline.isOpen) prompt.emit('command', multiline.cancel());
}

/** Ctrl-C drops the line and an open value. If there is neither, it quits. */
function interrupt(prompt: Interface, multiline: Multiline): void {
  if (prompt.line === '' && !multiline.isOpen) {
    prompt.close();
    return;
  }
  prompt.write(null, { ctrl: true, name: 'e' });
  prompt.write(null, { ctrl: true, name: 'u' });
  cancelValue(prompt, multiline);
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
