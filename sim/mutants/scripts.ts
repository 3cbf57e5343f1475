/** Bugs of scripts and functions. */
import { mutantsOf } from './mutant.ts';

export const SCRIPT_MUTANTS = mutantsOf('cluster', [
  {
    id: 'LUA1',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: 'a script runs in the heap that its last run has left, without a restore of the image',
    edits: [
      {
        file: 'src/lua/engine.ts',
        find: 'machine.restore(image)',
        replace: 'machine.restore(image.left ?? image)',
      },
      {
        file: 'src/lua/engine.ts',
        find: 'return sandbox.call(run, library, host, out);',
        replace: `const outcome = sandbox.call(run, library, host, out);
          image.left = machine.capture();
          return outcome;`,
      },
      {
        file: 'src/lua/sandbox.ts',
        find: 'return this.#conclude(lua.protectedCall(0, 1, HANDLER), run, out);',
        replace: `lua.c.lua_settop(lua.state, 2);
          lua.pushCopy(2);
          return this.#conclude(lua.protectedCall(0, 1, HANDLER), run, out);`,
      },
    ],
  },
  {
    id: 'LUA2',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a script that runs out of fuel keeps its writes',
    edits: [
      {
        file: 'src/core/features/scripts/runner.ts',
        find: 'this.#context.progress.stop = RUN.OUT_OF_FUEL;',
        replace: "call.out.error('ERR too slow');",
      },
    ],
  },
  {
    id: 'LUA3',
    tier: 2,
    violates: ['SMS'],
    note: "apply ignores the rights of a script's caller",
    edits: [
      {
        file: 'src/core/features/scripts/runner.ts',
        find: 'host.rights = this.#context.list.rights;',
        replace: '',
      },
    ],
  },
  {
    id: 'LUA4',
    tier: 2,
    violates: ['SMS', 'LIN'],
    note: 'a long script loses the rest of the command in which it has paused',
    edits: [
      {
        file: 'src/core/features/scripts/host.ts',
        find: 'isInCommand ? this.#proceed() : RUN.DONE',
        replace:
          "isInCommand ? (this.#out.raw('+OK\\r\\n'), (this.#job = this.#reply = null), 0) : 0",
      },
    ],
  },
  {
    id: 'LUA5',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: "the record of a script's effects lacks the write with which the script begins",
    edits: [
      {
        file: 'src/core/features/scripts/host.ts',
        find: 'effects !== null && hasFlag(command, COMMAND.WRITES);',
        replace: 'effects !== null && hasFlag(command, COMMAND.WRITES) && this.#sentBytes > size;',
      },
    ],
  },
  {
    id: 'FUNC1',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: 'a library that is replaced or deleted leaves its functions registered',
    edits: [
      {
        file: 'src/core/features/scripts/functions/libraries.ts',
        find: 'this.#write(functionKey(known.name), null);',
        replace: '',
      },
    ],
  },
  {
    id: 'FUNC2',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: 'FCALL ignores the flags of a function, so one with no-writes can write',
    edits: [
      {
        file: 'src/core/features/scripts/runner.ts',
        find: 'this.#start(call.flags, call.isReadOnly, out);',
        replace: 'this.#start(call.flags & ~SCRIPT_FLAG.NO_WRITES, call.isReadOnly, out);',
      },
    ],
  },
  {
    id: 'FUNC3',
    tier: 1,
    violates: ['SMS', 'LIN'],
    note: 'a replica goes on running the code of a library that was replaced',
    edits: [
      {
        file: 'src/core/features/scripts/runner.ts',
        find: 'this.#run.script = call.script;',
        replace:
          'this.#run.script = (this.first ??= {})[call.name] ??= structuredClone(call.script);',
      },
    ],
  },
]);
