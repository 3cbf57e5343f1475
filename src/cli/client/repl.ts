/** The interactive prompt, with history and completion. */
import { on } from 'node:events';
import { createInterface, type Interface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { VERSION } from '../version.ts';
import type { Parsed } from './grammar.ts';
import { complete } from './help.ts';
import { HISTORY_LINES_MAX, loadHistory, saveHistory } from './history.ts';
import { Multiline } from './multiline.ts';
import { toByteString } from './quoting.ts';
import type { Shell } from './shell.ts';

const CONTINUATION_PROMPT = 'json> ';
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
  let history = loadHistory(terminal.historyFile);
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
  prompt.on('history', (lines: string[]) => {
    // The further lines of a value are not commands.
    if (multiline.isOpen) lines.splice(0, lines.length, ...history);
    else history = [...lines];
  });
  clearOnInterrupt(prompt, multiline);
  keepSeparators(prompt, multiline);
  output.write(`apex-kv ${VERSION} at ${terminal.address}; HELP lists the commands\n`);
  // The input may end while a command is under way.
  let isOpen = true;
  prompt.once('close', () => {
    isOpen = false;
  });
  const show = (): void => {
    prompt.setPrompt(multiline.isOpen ? CONTINUATION_PROMPT : interpreter.prompt);
    if (isOpen) prompt.prompt(true);
  };
  show();
  for await (const [parsed] of commandsOf(prompt, multiline)) {
    if (parsed.action.kind === 'quit') break;
    printer.print(parsed, await interpreter.run(parsed, printer.sink));
    show();
  }
  prompt.close();
  printer.print({ name: '', key: null }, interpreter.end());
  saveHistory(terminal.historyFile, history);
}

/** Lines are joined as they come, so that Ctrl-C and Tab act on what the screen shows. */
function commandsOf(prompt: Interface, multiline: Multiline): AsyncIterable<[Parsed]> {
  prompt.on('line', (line) => {
    const parsed = multiline.add(toByteString(line));
    if (parsed !== null) {
      prompt.emit('command', parsed);
      return;
    }
    prompt.setPrompt(CONTINUATION_PROMPT);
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
