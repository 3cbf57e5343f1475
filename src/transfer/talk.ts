/** Carries out the talks of the features' holdings (core/features/talk.ts). */
import { setTimeout as sleep } from 'node:timers/promises';
import { codeOf } from '../client/refusals.ts';
import type { Ask, Server, Talk, Voice, Wait } from '../core/features/talk.ts';
import type { RespReply, Word } from '../core/protocol/resp/client.ts';
import { countText, type Progress } from '../terminal/progress.ts';
import { printable, shellWord } from '../terminal/quoting.ts';
import type { Account } from './account.ts';
import type { ClusterConnection } from './connection.ts';
import { demand } from './follow/scan.ts';

const WAIT_MS = 50;

type Request = () => Promise<unknown>;

/** Returns a talk with one request, which starts only when `converse` reaches it. */
export function* requesting<Result>(request: () => Promise<Result>): Talk<Result> {
  return (yield request) as Result;
}

/** Runs a talk to its end. A request that fails ends it, and its error is thrown. */
export async function converse<Result>(talk: Talk<Result>): Promise<Result> {
  let step = talk.next();
  while (step.done !== true) step = talk.next(await (step.value as Request)());
  return step.value;
}

/** `send` sends one command, and returns an error as its reply. */
export const askingBy =
  (send: (words: readonly Word[]) => Promise<RespReply>): Ask =>
  (words) =>
    requesting(async () => {
      const reply = await send(words);
      return { kind: reply.kind, value: reply.value, items: reply.items, code: codeOf(reply) };
    });

export const serverOf = (connection: ClusterConnection): Server => ({
  ask: askingBy(async (words) => (await connection.send([words]))[0]!),
  demand: (commands) => requesting(() => demand(connection, commands)),
});

export const waitingOn =
  (progress: Progress): Wait =>
  (label) => {
    progress.show(label, 0, 0);
    return requesting(() => sleep(WAIT_MS));
  };

export const voiceOf = (account: Account): Voice => ({
  say: (line) => account.progress.say(line),
  miss: (gap) => account.miss(gap),
  printable,
  shellWord,
  countText,
});
