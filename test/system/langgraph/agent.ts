/** Runs test/redis-clients/langgraph/agent.py, which describes its commands and events. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { REPOSITORY, type Started } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { CLIENTS, installPinned } from '../redis/install.ts';

const SOURCES = join(CLIENTS, 'langgraph');
const PACKAGES = join(REPOSITORY, 'build/langgraph');

/** langgraph-checkpoint-redis refuses the project's version of Python, so its folder names another. */
export const PYTHON = `python${readFileSync(join(SOURCES, '.python-version'), 'utf8').trim()}`;

/** With tracing on, LangGraph would send each run to a hosted service. */
export const WITH_LANGGRAPH = {
  env: { PYTHONPATH: PACKAGES, LANGSMITH_TRACING_V2: 'false', LANGSMITH_TRACING: 'false' },
};

/** Python compiles the few modules that it imports faster than pip compiles all of them. */
export const installLangGraph = (): Promise<void> =>
  installPinned(join(SOURCES, 'requirements.txt'), PACKAGES, ['--no-compile'], PYTHON);

export interface Checkpoint {
  readonly id: string;
  /** LangGraph's number of the checkpoint within its thread. */
  readonly step: number;
  /** The graph's state. */
  readonly steps: readonly string[];
}

interface Events {
  readonly saved: Checkpoint;
  readonly failed: string;
  readonly paused: readonly string[];
  readonly history: readonly Checkpoint[];
}

export class Agent {
  readonly #program: Started;
  readonly #events: { event: string; thread: string; value: unknown }[] = [];

  constructor(fixture: Fixture) {
    const options = { ...WITH_LANGGRAPH, input: null };
    this.#program = fixture.start([PYTHON, join(SOURCES, 'agent.py')], options);
    createInterface(this.#program.child.stdout).on('line', (line) => {
      const [, event, thread, value] = /^(\S+) (\S+) (.*)$/.exec(line)!;
      this.#events.push({ event: event!, thread: thread!, value: JSON.parse(value!) });
    });
  }

  /** The values of the thread's events of this kind so far, oldest first. */
  all<Event extends keyof Events>(event: Event, thread: string): Events[Event][] {
    const events = this.#events.filter((it) => it.event === event && it.thread === thread);
    return events.map(({ value }) => value as Events[Event]);
  }

  /** Returns when the thread has saved a few more checkpoints. It goes on working. */
  async run(thread: string, url: string): Promise<void> {
    this.#send(`run ${thread} ${url}`);
    await this.#untilMore('saved', thread, 5);
  }

  /** Returns the state of each thread, once all wait for approval. */
  pause(threads: readonly string[]): Promise<(readonly string[])[]> {
    this.#send('pause');
    return Promise.all(threads.map((thread) => this.#untilMore('paused', thread, 1)));
  }

  history(thread: string, url: string): Promise<readonly Checkpoint[]> {
    this.#send(`read ${thread} ${url}`);
    return this.#untilMore('history', thread, 1);
  }

  #send(command: string): void {
    this.#program.child.stdin.write(`${command}\n`);
  }

  async #untilMore<Event extends keyof Events>(event: Event, thread: string, count: number) {
    const goal = this.all(event, thread).length + count;
    await until(`the agent prints "${event} ${thread}"`, PATIENCE_MS, async () => {
      const { isRunning, stderr } = this.#program;
      demand(isRunning && !stderr.includes('Traceback'), `the agent has failed:\n${stderr}`);
      return this.all(event, thread).length >= goal;
    });
    return this.all(event, thread).at(-1)!;
  }
}
