/** Choose a run, have the worker record it, and show its result. The link holds the choice. */
import { useEffect, useState } from 'preact/hooks';
import { bare, inSeconds, replayCommand } from '../../../sim/cli/print.ts';
import { isWholeSchedule } from '../../../sim/run/schedule.ts';
import { capital, count } from '../format.ts';
import type { PageProps } from '../page-props.ts';
import { Empty, FileButton, Notice, Select } from '../parts/basics.tsx';
import { linkTo } from '../route.ts';
import { FAULTS, FIRST_RUN, NODES_MAX, orderOf, parametersOfFile } from './order.ts';
import { Player } from './player.tsx';
import type { Order, Progress, Recording } from './recording.ts';

/** Set by the build: the known bug in this page's simulator. */
declare const MUTANT: string | null;

const FAULT_NAMES = Object.keys(FAULTS);
const NODE_OPTIONS = [
  [null, 'Nodes: by seed'] as const,
  ...Array.from({ length: NODES_MAX }, (_, at) => [`${at + 1}`, `Nodes: ${at + 1}`] as const),
];

export function SimulatorPage({ query: given }: PageProps) {
  const query = given.has('seed') ? given : FIRST_RUN;
  const order = orderOf(query);
  const name = JSON.stringify(order);
  const mutant = query.get('mutant');
  return (
    <>
      <p class="hint">
        The simulator runs a made-up cluster in this browser. It does not touch your cluster, and
        the faults that it shows are not real.
      </p>
      <Form key={`form ${name}`} query={query} />
      {mutant !== null && mutant !== MUTANT && (
        <Notice tone="warn" title={`This run needs the known bug ${mutant}, which this page lacks`}>
          Build the page with <code>node ui/build.ts --mutant {mutant}</code> and reload it.
        </Notice>
      )}
      {typeof order === 'string' ? (
        <Notice tone="bad" title={order} />
      ) : given.has('seed') ? (
        <Run key={name} order={order} query={query} />
      ) : (
        <div class="card">
          <Empty title="No simulation has run yet">
            Choose a seed and the faults, then click Run.
          </Empty>
        </div>
      )}
    </>
  );
}

function Form({ query }: { query: URLSearchParams }) {
  const [seed, setSeed] = useState(query.get('seed')!);
  const [nodes, setNodes] = useState(query.get('nodes'));
  const [faults, setFaults] = useState(query.get('faults')?.split(',') ?? FAULT_NAMES);
  const [fileError, setFileError] = useState<string | null>(null);
  const run = (chosen: string): void => {
    const classes = faults.length === FAULT_NAMES.length ? null : faults.join();
    location.hash = linkTo('simulator', {
      seed: chosen,
      nodes,
      groups: query.get('groups'),
      faults: classes,
    });
  };
  const toggle = (name: string): void =>
    setFaults(FAULT_NAMES.filter((each) => faults.includes(each) !== (each === name)));
  const open = async (file: File): Promise<void> => {
    const parameters = parametersOfFile(await file.text());
    if (typeof parameters === 'string') setFileError(parameters);
    else location.hash = linkTo('simulator', parameters);
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    run(seed);
  };
  return (
    <>
      <form class="toolbar" onSubmit={submit}>
        <label class="field">
          Seed
          <input
            class="mono seed"
            value={seed}
            onInput={({ currentTarget }) => setSeed(currentTarget.value)}
          />
        </label>
        <Select label="Nodes" value={nodes} options={NODE_OPTIONS} onChange={setNodes} />
        <fieldset class="segments" aria-label="Faults">
          {Object.entries(FAULTS).map(([name, text]) => (
            <button
              key={name}
              type="button"
              aria-pressed={faults.includes(name)}
              disabled={`${faults}` === name}
              onClick={() => toggle(name)}
            >
              {text}
            </button>
          ))}
        </fieldset>
        <button type="submit" class="primary">
          Run
        </button>
        <button type="button" onClick={() => run(`${Math.floor(Math.random() * 100_000)}`)}>
          Random
        </button>
        <FileButton text="Open schedule" onFile={open} />
      </form>
      {fileError !== null && <Notice tone="bad" title={fileError} />}
    </>
  );
}

function Run({ order, query }: { order: Order; query: URLSearchParams }) {
  const [outcome, setOutcome] = useState<Recording | string | null>(null);
  const [progress, setProgress] = useState<Progress>({ fraction: 0, simulatedMs: 0, events: 0 });
  useEffect(() => {
    const worker = new Worker(new URL('./worker.ts', import.meta.url), { type: 'module' });
    const end = (result: Recording | string): void => {
      worker.terminate();
      setOutcome(result);
    };
    worker.addEventListener('message', ({ data }: MessageEvent<Progress | Recording>) =>
      'report' in data ? end(data) : setProgress(data),
    );
    worker.addEventListener('error', ({ message }) =>
      end(message ?? 'Its code could not be loaded from the node.'),
    );
    worker.postMessage(order);
    return () => worker.terminate();
  }, []);
  if (outcome === null) return <Running seed={order.seed} progress={progress} />;
  if (typeof outcome === 'string') {
    return (
      <Notice tone="bad" title="The simulator did not run">
        {outcome}
      </Notice>
    );
  }
  return (
    <>
      <Result recording={outcome} />
      <Player recording={outcome} query={query} />
    </>
  );
}

/** The share of the bar for the phase with faults. The length of the rest is not known. */
const FAULTS_SHARE = 0.9;

function Running({ seed, progress }: { seed: string; progress: Progress }) {
  const { fraction, simulatedMs, events } = progress;
  const phase = fraction < 1 ? 'Injecting faults' : 'Recovering and checking';
  return (
    <div class="card running" aria-busy="true">
      <Empty title={`Simulating seed ${seed}…`}>
        A whole cluster runs in virtual time, and every step is checked.
        <progress aria-label="Progress of the run" value={fraction * FAULTS_SHARE} />
        {phase}: {inSeconds(simulatedMs)} simulated, {count(events)} events
      </Empty>
    </div>
  );
}

const TONES = { pass: 'good', undecided: 'warn', violation: 'bad' } as const;

function Result({ recording: { report, order } }: { recording: Recording }) {
  const { seed, verdict, checker, simulatedMs, events, operations, digest } = report;
  const titles = {
    pass: `Seed ${seed} passed every check`,
    undecided: `Seed ${seed} is undecided: ${report.message}`,
    violation: `Seed ${seed} violates ${checker}`,
  };
  return (
    <Notice tone={TONES[verdict]} title={titles[verdict]}>
      {verdict === 'violation' && `${capital(bare(report))}. `}
      {inSeconds(simulatedMs)} simulated, {count(events)} events, {count(operations)} requests,
      digest <code>{digest}</code>.{' '}
      {isWholeSchedule(order.spec.schedule) && (
        <code>{replayCommand(seed, order.spec, MUTANT)}</code>
      )}
    </Notice>
  );
}
