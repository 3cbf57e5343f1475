/** Runs scripts on an engine alone, with a host that knows a few commands. */
import { sha1Hex } from '../../base/sha1.ts';
import { Arguments, latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import {
  ABORT_SCRIPT,
  newScriptRun,
  PAUSE_SCRIPT,
  type RunningScript,
  type Script,
  type ScriptEngine,
  type ScriptHost,
  type ScriptOutcome,
} from '../../core/commands/script-engine.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import { luaEngine } from '../index.ts';

export interface Options {
  readonly engine: ScriptEngine;
  readonly keys: readonly string[];
  readonly args: readonly (string | Uint8Array)[];
  readonly isResp3: boolean;
  readonly fuel: number;
  readonly seed: number;
  readonly longBytesMax: number;
  /** If it is set, the text is a library. */
  readonly functionName: string;
  /** If it is set, the script pauses wherever it can, and this runs meanwhile. */
  readonly inPause: () => void;
}

export interface Evaluated {
  readonly outcome: ScriptOutcome;
  readonly reply: string;
  readonly fuel: number;
  readonly log: readonly string[];
}

export function scriptOf(text: string): Script {
  const source = latin1Bytes(text);
  return { sha: sha1Hex(source), source };
}

/** ECHO is Redis' command. RAW answers with its argument as RESP, and ABORT ends the script. */
export function evaluate(text: string, options: Partial<Options> = {}): Evaluated {
  const { engine = luaEngine(), keys = [], args = [], fuel = 20_000_000, seed = 0 } = options;
  const log: string[] = [];
  let pausedCost = 0;
  const answer = (cost: number, script: RunningScript) => {
    pausedCost = cost;
    return options.inPause !== undefined && script.canPause() ? PAUSE_SCRIPT : cost;
  };
  const host: ScriptHost = {
    call(words, reply, script) {
      if (words.is(0, 'ABORT')) return ABORT_SCRIPT;
      if (words.is(0, 'RAW')) reply.raw(words.text(1));
      else if (words.is(0, 'ECHO')) reply.string(words.text(1));
      else reply.error('ERR Unknown Redis command called from script');
      return answer(300, script);
    },
    pass: (script) => answer(0, script),
    mayCall: (words) => (words.is(0, 'ECHO') ? true : null),
    log: (level, line) => log.push(`${level} ${line}`),
  };
  const out = new RespWriter();
  out.isResp3 = options.isResp3 ?? false;
  const words = Arguments.of(
    [...keys, ...args].map((word) => (typeof word === 'string' ? latin1Bytes(word) : word)),
  );
  const run = newScriptRun({
    script: scriptOf(text),
    functionName: options.functionName ?? null,
    args: words,
    keys: keys.length,
    fuel,
    seed,
    longBytesMax: options.longBytesMax ?? 0,
  });
  let outcome = engine.run(run, host, out);
  while (typeof outcome !== 'number') {
    options.inPause!();
    outcome = outcome.resume(pausedCost);
  }
  return { outcome, reply: latin1(out.arena.take()), fuel: engine.fuelUsed, log };
}
