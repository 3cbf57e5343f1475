import { expect, test } from 'vitest';
import { equalRanges } from '../base/copy.ts';
import { Arguments } from '../core/commands/arguments.ts';
import { newScriptRun, type ScriptHost } from '../core/commands/script-engine.ts';
import { RespWriter } from '../core/commands/writer.ts';
import { SCRATCH, SCRATCH_BYTES } from './lua.ts';
import { compileModule, Machine } from './machine.ts';
import { readModule } from './module-file.ts';
import { Sandbox } from './sandbox.ts';
import { scriptOf } from './testing/evaluate.ts';

const HOST: ScriptHost = { call: () => 0, pass: () => 0, mayCall: () => null, log: () => {} };
const COMPARED_BYTES = 8 * 1024 * 1024;

test('an image restores every byte that Lua can read, also after a trap', () => {
  const machine = new Machine(compileModule(readModule()));
  const sandbox = new Sandbox(machine);
  const empty = machine.capture();
  const restored = (): Uint8Array => {
    machine.restore(empty);
    return machine.bytes.slice(0, COMPARED_BYTES).fill(0, SCRATCH, SCRATCH + SCRATCH_BYTES);
  };
  const before = restored();
  for (const text of [
    'local t = {} for i = 1, 1e9 do t[i] = ("%g"):format(math.sin(i) + tonumber("1e-3")) end',
    'local function f() return ("a"):gsub("a", f) end pcall(f) while true do end',
  ]) {
    const script = scriptOf(text);
    const run = newScriptRun({ script, args: new Arguments() });
    machine.begin(1_000_000);
    sandbox.compile(script);
    expect(() => sandbox.call(run, null, HOST, new RespWriter())).toThrow('unreachable');
    expect(equalRanges(restored(), 0, before, 0, COMPARED_BYTES)).toBe(true);
  }
});
