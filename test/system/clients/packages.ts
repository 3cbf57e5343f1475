/** Each client in its ecosystem: its own tests, its installation, and the original snippet. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe } from 'node:test';
import { folderOf, type Language } from '../../../clients/conformance/runner/languages.ts';
import { ROOT, sh } from '../../../clients/conformance/runner/shell.ts';
import { type Fixture, shared, systemTest } from '../harness/fixture.ts';
import { Skipped } from '../harness/verdict.ts';
import { languages } from './drivers.ts';

const loneNode = shared((fixture) => fixture.cluster({ size: 1 }));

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
async function runSnippet({ folder }: Fixture, { name, snippet }: Language): Promise<void> {
  const isolated = (SCRIPT: string) =>
    sh('unshare --map-root-user --net sh -ec "ip link set lo up; $SCRIPT"', folder, { SCRIPT });
  await isolated('true').catch(() => {
    throw new Skipped('the snippets need network namespaces, `unshare` and `ip` (iproute2)');
  });
  await sh(snippet, folder, { SNIPPET: join(ROOT, `clients/conformance/snippets/${name}.txt`) });
  assert.match(await isolated(WITH_NODE), /^(\d+ µs p99\nhello|value)\n$/);
}

/** Two languages work at a time, and each does one thing after the other. */
export function packageTests(): void {
  describe('ecosystems', { concurrency: 2 }, () => {
    // Rust comes last, when the drivers' build has compiled its dependencies.
    for (const language of languages) {
      describe(language.name, { concurrency: 1 }, () => testsOf(language));
    }
  });
}

function testsOf(language: Language): void {
  const { name, test, installs } = language;
  systemTest(`tests: ${name} passes its own`, async () => {
    await sh(test, folderOf(language));
  });
  for (const [way, script] of Object.entries(installs)) {
    systemTest(`install: ${name} runs the quick start after ${way}`, async ({ folder }) => {
      const ADDRESS = (await loneNode()).nodes();
      assert.match(await sh(script, folder, { ADDRESS }), /^hello\n/);
    });
  }
  systemTest(`snippets: ${name} runs that of the original design`, (fixture) =>
    runSnippet(fixture, language),
  );
}
