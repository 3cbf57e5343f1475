/** Each client in its ecosystem: its own tests, its installation, and the original snippet. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { folderOf } from '../../../clients/conformance/runner/languages.ts';
import { ROOT, sh } from '../../../clients/conformance/runner/shell.ts';
import { inPairs, type Run } from './run.ts';

/** Only fills the caches of the toolchains, so that later stages need not wait for a compiler. */
export function build(run: Run): Promise<void> {
  return inPairs(run.options.languages, (language) =>
    run.check(`${language.name}: build the drivers and the tests`, async () => {
      await sh(language.buildDrivers, folderOf(language));
      await sh(language.buildTests, folderOf(language));
    }),
  );
}

export function tests(run: Run): Promise<void> {
  // Rust comes last, when the drivers' build has compiled its dependencies.
  return inPairs(run.options.languages, (language) =>
    run.check(`${language.name}: its own tests`, () => sh(language.test, folderOf(language))),
  );
}

export async function install(run: Run): Promise<void> {
  const ADDRESS = await run.steadyAddress();
  await inPairs(run.options.languages, async ({ name, installs }) => {
    for (const [way, script] of Object.entries(installs)) {
      await run.check(`${name}: ${way}, and the quick start`, async () => {
        assert.match(await sh(script, run.emptyFolder(), { ADDRESS }), /^hello\n/);
      });
    }
  });
}

/** Serves port 7001 while it runs the file `run`. */
const WITH_NODE = `
  "$ROOT/build/kv" serve --id 1 --port 7001 > node.log &
  trap "kill $!; wait" EXIT
  "$ROOT/build/kv" healthcheck 127.0.0.1:7001 --wait 2m >&2
  sh -e run`;

/**
 * The snippets name port 7001, and they write. So each runs in a network namespace of its own, where
 * it cannot meet a cluster of the developer's.
 */
export async function snippets(run: Run): Promise<void> {
  const isolated = (script: string, cwd?: string) =>
    sh('unshare --map-root-user --net sh -ec "ip link set lo up; $SCRIPT"', cwd, {
      SCRIPT: script,
    });
  if ((await isolated('true').catch(() => null)) === null) {
    console.log('skip  the snippets need network namespaces, `unshare` and `ip` (iproute2)');
    return;
  }
  await inPairs(run.options.languages, ({ name, snippet }) =>
    run.check(`${name}: the snippet of the original design`, async () => {
      const folder = run.emptyFolder();
      await sh(snippet, folder, {
        SNIPPET: join(ROOT, `clients/conformance/snippets/${name}.txt`),
      });
      assert.match(await isolated(WITH_NODE, folder), /^(\d+ µs p99\nhello|value)\n$/);
    }),
  );
}
