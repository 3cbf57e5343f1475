/** The prompt of `kv client`. The node parses and runs each line. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { openQuoteOf, secretCommandOf, splitCommands } from '../../../src/client/command-text.ts';
import type { CommandHelp, ConsoleHelp } from '../../../src/operator/console/types.ts';
import type { DatabaseCounts } from '../../../src/operator/keys/types.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { callJson, errorBodyOf } from '../api.ts';
import { plural, visible } from '../format.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Failure, FileButton, Prose, Scroll } from '../parts/basics.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { useShared } from '../shared-value.ts';
import { useAnswer } from '../use-answer.ts';
import { enter, entered, question, screen, subscription } from './screen.ts';

const ROWS_MAX = 12;

export function ConsolePage({ view }: PageProps) {
  const { turns, prompt } = useShared(screen);
  const [line, setLine] = useState('');
  const [commands, setCommands] = useState<readonly CommandHelp[]>([]);
  const [error, setError] = useState<ErrorBody | null>(null);
  const terminal = useRef<HTMLElement>(null);
  // While the node does not answer, the page asks again with each view of the cluster.
  useEffect(() => {
    if (commands.length > 0 || (error !== null && error.code !== 'UNAVAILABLE')) return;
    callJson<ConsoleHelp>('console').then(
      (help) => {
        setCommands(help.commands);
        setError(null);
      },
      (failure) => setError(errorBodyOf(failure)),
    );
  }, [view]);
  useLayoutEffect(() => terminal.current?.querySelector('.scroll')?.scrollTo(0, 1e9), [turns]);
  const focus = (): void => terminal.current?.querySelector('textarea')?.focus();
  useLayoutEffect(focus, [error === null]);
  const fill = (text: string): void => {
    setLine(text);
    focus();
  };
  if (error !== null) return <Failure error={error} />;
  return (
    <div class="console">
      <section ref={terminal} class="card terminal mono" aria-label="Console">
        <Scroll title="Output">
          <p class="remark">
            These commands act on the real data. Try <code>PUT greeting hello</code>, then{' '}
            <code>GET greeting</code>.
          </p>
          <div role="log">
            {turns.map(({ id, echo, text, isError, remedy }) => (
              <div key={id} class={echo === null ? 'turn further' : 'turn'}>
                {echo !== null && <pre class="echo">{visible(echo)}</pre>}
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
        <Actions onCommand={fill} />
      </section>
      <Reference commands={commands} onChoose={(name) => fill(`${name} `)} />
      <Question prompt={prompt} />
    </div>
  );
}

function Question({ prompt }: { prompt: string }) {
  const asked = useShared(question);
  const isAll = asked?.command === 'FLUSHALL';
  const { body } = useAnswer<DatabaseCounts>(asked && 'databases', null);
  if (asked === null) return null;
  // The prompt names any database but the first.
  const db = Number(/\[(\d+)]/.exec(prompt)?.[1] ?? 0);
  const keys = isAll ? body?.keys.reduce((sum, own) => sum + own, 0) : body?.keys[db];
  const cancel = (): void => asked.answer(false);
  return (
    <Dialog
      title={`Delete every key of ${isAll ? 'all databases' : `database ${db}`}?`}
      onCancel={cancel}
    >
      <p class="hint">
        {asked.command} deletes {keys === undefined ? 'them' : <b>{plural(keys, 'key')}</b>} on
        every node. Only a backup can bring them back.
      </p>
      <div class="toolbar">
        <button type="button" onClick={cancel}>
          Cancel
        </button>
        <button type="button" class="danger" onClick={() => asked.answer(true)}>
          Run {asked.command}
        </button>
      </div>
    </Dialog>
  );
}

function Actions({ onCommand }: { onCommand: (text: string) => void }) {
  const running = useShared(subscription);
  const open = async (file: File): Promise<void> =>
    onCommand(`EVAL ${quoted(await file.text())} 0`);
  return (
    <div class="toolbar">
      <FileButton text="Open script" onFile={open} />
      {running !== null && (
        <button type="button" class="danger" onClick={() => running.abort()}>
          Stop
        </button>
      )}
      {running !== null && <small role="status">Other commands wait until this one ends.</small>}
    </div>
  );
}

const quoted = (source: string): string =>
  source.includes('`') ? `"${source.replace(/["\\]/g, '\\$&')}"` : `\`${source}\``;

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
    if (!/^.{0,200}\b[a-z]{1,12}$/i.test(line) || secretCommandOf(line) !== null) return;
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
    const field = event.currentTarget as HTMLTextAreaElement;
    const [before, after] = [line.slice(0, field.selectionStart), line.slice(field.selectionEnd)];
    const isScriptOpen = openQuoteOf(line) !== null;
    const breaksLine = isScriptOpen || (event.shiftKey && openQuoteOf(before) !== null);
    if (event.isComposing) return;
    // With nothing to complete, Tab moves the focus as usual.
    if (event.key === 'Tab' && !event.shiftKey && start.length > typed.length)
      setLine(line.slice(0, -typed.length) + start);
    else if (event.key === 'Enter' && !breaksLine) submit();
    else if (event.key === 'Escape') subscription.get()?.abort();
    else if (event.key === 'ArrowUp' && !before.includes('\n')) recall(stepsBack + 1);
    else if (event.key === 'ArrowDown' && !after.includes('\n')) recall(stepsBack - 1);
    else return;
    event.preventDefault();
  };
  const onPaste = (event: ClipboardEvent): void => {
    const text = event.clipboardData?.getData('text') ?? '';
    if (!text.includes('\n')) return;
    const { selectionStart, selectionEnd } = event.currentTarget as HTMLTextAreaElement;
    const lines = splitCommands(line.slice(0, selectionStart) + text + line.slice(selectionEnd));
    if (lines.length === 1) return;
    // Like a terminal, run the commands that are complete.
    event.preventDefault();
    setLine(lines.pop()!);
    lines.forEach(enter);
  };
  const submit = (): void => {
    splitCommands(line).forEach(enter);
    recall(0);
  };
  const command = commands.find(({ name }) =>
    line.trimStart().toUpperCase().startsWith(`${name} `),
  );
  const usage =
    command === undefined
      ? 'Tab completes. ↑ and ↓ recall lines. A script in `…` may have several lines.'
      : `${command.name} ${command.words}`;
  return (
    <div>
      <div class="prompt">
        <span aria-hidden="true">{prompt}</span>
        <textarea
          rows={Math.min(ROWS_MAX, line.split('\n').length)}
          enterkeyhint="send"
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
    </div>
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
