/**
 * Scripts whose results would differ between machines if the engine let them. Replicas must agree
 * on the reply and on the fuel. A change of either needs a new feature level.
 */
import { sha1Hex } from '../../base/sha1.ts';
import { asciiBytes } from '../../base/text.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import { newScriptRun, type ScriptHost } from '../../core/commands/script-engine.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import { luaEngine } from '../../lua/index.ts';
import { type Check, same } from './check.ts';

/** The script, the start of the SHA-1 of its reply, and its fuel. */
const VECTORS: readonly (readonly [script: string, hash: string, fuel: number])[] = [
  [
    `local z = 0 local all = {z/z, -(z/z), math.sqrt(-1), math.log(-1), 1/z - 1/z, (1/z) % 2}
     return {table.concat(all, ' '), cmsgpack.pack(all), struct.pack('fd', z/z, -(z/z))}`,
    '2524a1a20be8c927',
    4859,
  ],
  [
    `local all = {} for i = 1, 200 do local x = i / 7
       all[i] = struct.pack('dddd', math.sin(x), math.exp(x), x ^ 2.5, math.log(x)) .. x * 1e-310
     end return all`,
    'ab95635f6d1c8ce1',
    286788,
  ],
  [
    `local t, all = {}, {} for i = 1, 50 do t[{}] = math.random(1e9) end
     for k, v in pairs(t) do all[#all + 1] = tostring(k) .. v end
     return {all, collectgarbage('count') * 1024}`,
    '58e00ba9ac2d1d1d',
    28258,
  ],
  [
    `return {2^63, -2^64, 0/0, bit.tobit(2^60), ('%d %x %.17g'):format(2^70, -1, 0.1), {double = 1/3},
       redis.call('echo', 0.1 + 0.2), cjson.encode(cjson.decode('{"a":[1e23,5e-324,"\\\\u20ac"]}'))}`,
    '9a51c3cbf2f30e76',
    8904,
  ],
  [
    `local function f() return 1 + f() end local _, deep = pcall(f)
     return redis.call(deep, ('a'):rep(99):find('a-b'))`,
    'a1c6ff6b00eff3ec',
    297890,
  ],
  ['local function f() pcall(f) end f()', 'da39a3ee5e6b4b0d', 9940],
];

const HOST: ScriptHost = {
  call(words, out) {
    out.string(words.text(1));
    return 0;
  },
  pass: () => 0,
  mayCall: () => true,
  log: () => {},
};

export const scriptChecks: readonly Check[] = [
  {
    claim: 'scripts give the replies and use the fuel that they do on every other machine',
    run() {
      const engine = luaEngine();
      const found = VECTORS.map(([text]) => {
        const source = asciiBytes(text);
        const script = { sha: sha1Hex(source), source };
        const run = newScriptRun({ script, args: new Arguments(), fuel: 1e7, seed: 1 });
        const out = new RespWriter();
        engine.run(run, HOST, out);
        return [sha1Hex(out.arena.take()).slice(0, 16), engine.fuelUsed];
      });
      same(
        found,
        VECTORS.map(([, ...expected]) => expected),
        'the hashes and the fuel',
      );
    },
  },
];
