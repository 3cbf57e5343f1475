/** The prompt of `kv client`. The node parses and runs each line. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type {
  CommandHelp,
  ConsoleHelp,
  ConsoleOutput,
  ConsoleReply,
  ErrorBody,
} from '../../../src/runtime/api/types.ts';
import { callJson, errorBodyOf } from '../api.ts';
import { visible } from '../format.ts';
import { Card, Failure, Prose, Scroll } from '../parts/basics.tsx';
import { SharedValue, useShared } from '../shared-value.ts';

const TURNS_MAX = 200;
/** Older turns leave the screen when all together have more characters. */
const CHARACTERS_MAX = 300_000;
const ECHO_LENGTH_MAX = 2000;
const FIRST_PROMPT = 'apex> ';

interface Turn extends ConsoleOutput {
  readonly id: number;
  readonly echo: string;
}

/** These outlive a visit to another page. */
const screen = new SharedValue({ turns: [] as readonly Turn[], prompt: FIRST_PROMPT });
const entered: string[] = [];
let session: string | null = null;
/** Lines run one after another, also if they are typed ahead or pasted. */
let queue = Promise.resolve();
/** Counts failed requests. Lines that waited behind one are not run: they may need its MULTI. */
let failures = 0;

async function outputOf(line: string): Promise<ConsoleOutput> {
  try {
    const query = session === null ? {} : { session };
    const reply = await callJson<ConsoleReply>('console', { method: 'POST', query, body: line });
    session = reply.session;
    return reply;
  } catch (error) {
    const { code, detail, remedy } = errorBodyOf(error);
    if (code === 'SESSION_EXPIRED') session = null;
    failures++;
    const prompt = session === null ? FIRST_PROMPT : screen.get().prompt;
    return { text: `${code} ${detail}`, isError: true, remedy, prompt };
  }
}

function enter(line: string): void {
  if (line.trim() === '') return;
  if (entered.at(-1) !== line && entered.push(line) > TURNS_MAX) entered.shift();
  const failuresBefore = failures;
  queue = queue.then(async () => {
    const { prompt } = screen.get();
    const skipped = {
      text: 'not run, because of the error above',
      isError: true,
      remedy: null,
      prompt,
    };
    show(line, failures > failuresBefore ? skipped : await outputOf(line));
  });
}

function show(line: string, output: ConsoleOutput): void {
  const { turns: before, prompt } = screen.get();
  const echo =
    prompt + (line.length > ECHO_LENGTH_MAX ? `${line.slice(0, ECHO_LENGTH_MAX)}…` : line);
  const all = [...before, { ...output, echo, id: (before.at(-1)?.id ?? 0) + 1 }].slice(-TURNS_MAX);
  let characters = 0;
  const tooOld = all.findLastIndex(({ text }) => {
    characters += text.length;
    return characters > CHARACTERS_MAX;
  });
  screen.set({ turns: all.slice(tooOld + 1), prompt: output.prompt });
}

export function ConsolePage() {
  const { turns, prompt } = useShared(screen);
  const [line, setLine] = useState('');
  const [commands, setCommands] = useState<readonly CommandHelp[]>([]);
  const [error, setError] = useState<ErrorBody | null>(null);
  const terminal = useRef<HTMLElement>(null);
  useEffect(() => {
    callJson<ConsoleHelp>('console').then(
      (help) => setCommands(help.commands),
      (failure) => setError(errorBodyOf(failure)),
    );
  }, []);
  useLayoutEffect(() => terminal.current?.querySelector('.scroll')?.scrollTo(0, 1e9), [turns]);
  const focus = (): void => terminal.current?.querySelector('input')?.focus();
  useLayoutEffect(focus, []);
  const choose = (name: string): void => {
    setLine(`${name} `);
    focus();
  };
  if (error !== null) return <Failure error={error} />;
  return (
    <div class="console">
      <section ref={terminal} class="card terminal mono" aria-label="Console">
        <Scroll title="Output">
          <p class="remark">
            These commands act on the real data, and read no @file. Try{' '}
            <code>PUT greeting hello</code>, then <code>GET greeting</code>.
          </p>
          <div role="log">
            {turns.map(({ id, echo, text, isError, remedy }) => (
              <div key={id} class="turn">
                <pre class="echo">{visible(echo)}</pre>
                <pre class={isError ? 'refused' : ''}>{visible(text)}</pre>
                {remedy !== null && (
                  <p class="remark">
                    <Prose text={remedy} />
                  </p>
                )}
              </div>
            ))}
          </div>
        </Scroll>
        <Prompt prompt={prompt} line={line} setLine={setLine} commands={commands} />
      </section>
      <Reference commands={commands} onChoose={choose} />
    </div>
  );
}

function Prompt(props: {
  prompt: string;
  line: string;
  setLine: (line: string) => void;
  commands: readonly CommandHelp[];
}) {
  const { prompt, line, setLine, commands } = props;
  const [stepsBack, setStepsBack] = useState(0);
  const [help, setHelp] = useState<(Omit<ConsoleHelp, 'commands'> & { line: string }) | null>(null);
  useEffect(() => {
    // Commands and their options are short words. This also spares the node a long value.
    if (!/^.{0,200}\b[a-z]{1,12}$/i.test(line)) return;
    let isWanted = true;
    callJson<ConsoleHelp>('console', { query: { line } }).then(
      (answer) => isWanted && setHelp({ ...answer, line }),
      () => setHelp(null),
    );
    return () => {
      isWanted = false;
    };
  }, [line]);
  const completions = help?.line === line ? help.completions : [];
  const recall = (steps: number): void => {
    if (steps < 0 || steps > entered.length) return;
    setStepsBack(steps);
    setLine(entered[entered.length - steps] ?? '');
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const start = sharedStart(completions);
    const typed = help?.typed ?? '';
    // With nothing to complete, Tab moves the focus as usual.
    if (event.key === 'Tab' && !event.shiftKey && start.length > typed.length)
      setLine(line.slice(0, -typed.length) + start);
    else if (event.key === 'ArrowUp') recall(stepsBack + 1);
    else if (event.key === 'ArrowDown') recall(stepsBack - 1);
    else return;
    event.preventDefault();
  };
  const onPaste = (event: ClipboardEvent): void => {
    const text = event.clipboardData?.getData('text') ?? '';
    if (!text.includes('\n')) return;
    // A text field would join the lines. Like a terminal, run those that are complete.
    event.preventDefault();
    const lines = (line + text).split(/\r?\n/);
    setLine(lines.pop()!);
    lines.forEach(enter);
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    enter(line);
    recall(0);
  };
  const command = commands.find(({ name }) =>
    line.trimStart().toUpperCase().startsWith(`${name} `),
  );
  const usage =
    command === undefined
      ? 'Tab completes. ↑ and ↓ recall lines.'
      : `${command.name} ${command.words}`;
  return (
    <form onSubmit={submit}>
      <div class="prompt">
        <span aria-hidden="true">{prompt}</span>
        <input
          class="mono grow"
          aria-label="Command"
          aria-describedby="usage"
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          value={line}
          onInput={({ currentTarget }) => setLine(currentTarget.value)}
          onKeyDown={onKeyDown}
          onPaste={onPaste}
        />
      </div>
      <p id="usage" class="remark">
        {completions.length > 0 ? `Tab: ${completions.join(' ')}` : usage}
      </p>
    </form>
  );
}

function sharedStart([first = '', ...others]: readonly string[]): string {
  const length = [...first].findIndex((letter, at) => others.some((word) => word[at] !== letter));
  return length < 0 ? first : first.slice(0, length);
}

function Reference({
  commands,
  onChoose,
}: {
  commands: readonly CommandHelp[];
  onChoose: (name: string) => void;
}) {
  return (
    <Card title="Commands" class="reference">
      <div class="rows">
        {[...Map.groupBy(commands, ({ group }) => group)].map(([group, own]) => (
          <div key={group}>
            <h3>{group}</h3>
            {own.map(({ name, words, does }) => (
              <button key={name} type="button" onClick={() => onChoose(name)}>
                <code>
                  <b>{name}</b> {words}
                </code>
                <small>{does}</small>
              </button>
            ))}
          </div>
        ))}
      </div>
    </Card>
  );
}
