import { EXIT, type ExitStatus } from '../base/exit.ts';
import { AccessError } from '../client/access.ts';
import { isLoss } from '../core/engine/cold/damage.ts';
import { exitOnClosedStdout } from '../terminal/output.ts';
import { Progress } from '../terminal/progress.ts';
import { Account } from './account.ts';

/** Ends a transfer of keys. The message names the cause and what to do. */
export class TransferFailure extends Error {
  readonly exit: ExitStatus;

  constructor(exit: ExitStatus, message: string) {
    super(message);
    this.exit = exit;
  }
}

/** The cluster no longer takes this importer's changes: there was a cut-over, or another has begun. */
export class Overtaken extends TransferFailure {
  constructor(message = 'another importer has taken over, or the cluster was cut over.') {
    super(EXIT.ERROR, message);
  }
}

export const usage = (message: string): TransferFailure => new TransferFailure(EXIT.USAGE, message);

/** Whether the error is temporary: a server is unavailable, so trying again may help. */
export const isPassing = (error: unknown): boolean =>
  error instanceof TransferFailure && error.exit === EXIT.UNAVAILABLE;

/** Turns an outage into null, in a `catch`. It rethrows other errors. */
export function unlessPassing(error: unknown): null {
  if (!isPassing(error)) throw error;
  return null;
}

/** Whether a server has answered, and has refused a command or a login. */
export const isRefused = (error: unknown): error is TransferFailure | AccessError =>
  !isPassing(error) && (error instanceof TransferFailure || error instanceof AccessError);

/** Turns the cluster's refusal of a command into null, in a `catch`. It rethrows outages and other errors. */
export function unlessRefused(error: unknown): null {
  if (!isRefused(error)) throw error;
  return null;
}

/** Throws if the run has a gap that no flag accepts. `effect` is a sentence on what the tool has therefore not done. */
export function demandWhole(account: Account, effect?: string): void {
  const verdict = account.verdict(effect);
  if (verdict !== null) throw new TransferFailure(EXIT.ERROR, verdict);
}

/** Runs a command, and prints its failure. Unless it returns a status other than 0, its account decides. */
export async function runTransfer(
  run: (account: Account) => Promise<number | undefined>,
  account = new Account(new Progress()),
): Promise<void> {
  exitOnClosedStdout(EXIT.ERROR);
  try {
    process.exitCode = (await run(account)) ?? EXIT.OK;
    if (process.exitCode === EXIT.OK) demandWhole(account);
  } catch (error) {
    account.progress.erase();
    const failure = isLoss(error) ? new TransferFailure(EXIT.ERROR, LOST_VALUE) : error;
    if (!(failure instanceof TransferFailure)) throw error;
    account.progress.say(`error: ${failure.message}`);
    process.exitCode = failure.exit;
  }
}

/** For a tool that cannot leave a lost value out, such as the way back to a former source. */
const LOST_VALUE =
  'VALUE_DAMAGED the source has lost a value. `kv backup create FILE` names its key. Drop or replace that value, and try again';

const TOPICS_MAX = 20;

/** Prints the first note of each topic. */
export function notesOn(progress: Progress): (topic: string, text: string) => void {
  const topics = new Set<string>();
  return (topic, text) => {
    if (topics.has(topic) || topics.size >= TOPICS_MAX) return;
    topics.add(topic);
    progress.say(`note: ${text}`);
  };
}

/** What to add to a count of written keys. Writes that got no answer may have been applied. */
export function unsureText(error: unknown): string {
  return isPassing(error) ? ' for certain' : '';
}
