/** The console's lines and its session. They outlive a visit to another page. */
import { flushOf, secretCommandOf } from '../../../src/client/command-text.ts';
import type { ConsoleOutput, ConsoleReply } from '../../../src/operator/console/types.ts';
import { ApiError, call, errorBodyOf } from '../api.ts';
import { SharedValue } from '../shared-value.ts';

const TURNS_MAX = 200;
/** Older turns leave the screen when all together have more characters. */
const CHARACTERS_MAX = 300_000;
const ECHO_LENGTH_MAX = 2000;
const FIRST_PROMPT = 'apex> ';

interface Turn extends ConsoleOutput {
  readonly id: number;
  /** Null: a message of a subscription. */
  readonly echo: string | null;
}

export const screen = new SharedValue({ turns: [] as readonly Turn[], prompt: FIRST_PROMPT });
/** Stops the subscription. Null: there is none. */
export const subscription = new SharedValue<AbortController | null>(null);
/** A flush that waits for the user's answer. Null: there is none. */
export const question = new SharedValue<{
  readonly command: 'FLUSHALL' | 'FLUSHDB';
  readonly answer: (isYes: boolean) => void;
} | null>(null);
/** The history, oldest first. */
export const entered: string[] = [];
let session: string | null = null;
/** Lines run one after another, also if they are typed ahead or pasted. */
let queue = Promise.resolve();
/** Counts failed and cancelled requests. Lines that waited behind one are not run: they may need its MULTI. */
let failures = 0;

export function enter(line: string): void {
  if (line.trim() === '') return;
  const isKept = entered.at(-1) !== line && secretCommandOf(line) === null;
  if (isKept && entered.push(line) > TURNS_MAX) entered.shift();
  const failuresBefore = failures;
  queue = queue.then(async () => {
    if (failures !== failuresBefore) {
      show(line, [remark('not run, because of the error above', true)]);
    } else if (await isConfirmed(line)) {
      await run(line);
    } else {
      failures++;
      show(line, [remark('cancelled; nothing was deleted', true)]);
    }
  });
}

async function isConfirmed(line: string): Promise<boolean> {
  const command = flushOf(line);
  if (command === null) return true;
  const isYes = await new Promise<boolean>((answer) => question.set({ command, answer }));
  question.set(null);
  return isYes;
}

const remark = (text: string, isError: boolean): ConsoleOutput => ({
  text,
  isError,
  remedy: null,
  prompt: session === null ? FIRST_PROMPT : screen.get().prompt,
});

async function run(line: string): Promise<void> {
  const stop = new AbortController();
  let echo: string | null = line;
  try {
    const query = session === null ? {} : { session };
    const response = await call('console', {
      method: 'POST',
      query,
      body: line,
      signal: stop.signal,
    });
    if (response.headers.get('content-type')?.includes('ndjson')) subscription.set(stop);
    for await (const replies of repliesOf(response)) {
      session = replies[0]!.session;
      show(echo, replies);
      echo = null;
    }
  } catch (error) {
    show(echo, [stop.signal.aborted ? remark('stopped', false) : failed(error)]);
  }
  subscription.set(null);
}

function failed(error: unknown): ConsoleOutput {
  const { code, detail, remedy } = error instanceof ApiError ? errorBodyOf(error) : cutOff();
  if (code === 'SESSION_EXPIRED') session = null;
  failures++;
  return { ...remark(`${code} ${detail}`, true), remedy };
}

const cutOff = () => ({
  code: 'UNAVAILABLE',
  detail: 'the connection was lost; later output was not received',
  remedy: 'Check that the node runs.',
});

/** A command has one reply, and a subscription many. Each is a line. */
async function* repliesOf(response: Response): AsyncGenerator<ConsoleReply[]> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    const lines = (rest + read.value).split('\n');
    rest = lines.pop()!;
    const whole = lines.filter((line) => line !== '');
    if (whole.length > 0) yield whole.map((line) => JSON.parse(line));
  }
}

function echoOf(line: string): string {
  const secret = secretCommandOf(line);
  if (secret !== null) return `${secret} …`;
  return line.length > ECHO_LENGTH_MAX ? `${line.slice(0, ECHO_LENGTH_MAX)}…` : line;
}

function show(line: string | null, outputs: readonly ConsoleOutput[]): void {
  const { turns: before, prompt } = screen.get();
  const added = outputs.map((output, at) => ({
    ...output,
    echo: at === 0 && line !== null ? prompt + echoOf(line) : null,
    id: (before.at(-1)?.id ?? 0) + 1 + at,
  }));
  const all = [...before, ...added].slice(-TURNS_MAX);
  let characters = 0;
  const tooOld = all.findLastIndex(({ text }) => {
    characters += text.length;
    return characters > CHARACTERS_MAX;
  });
  screen.set({ turns: all.slice(tooOld + 1), prompt: outputs.at(-1)!.prompt });
}
