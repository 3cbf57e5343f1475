/** Runs each example of docs/develop/locks.md as it is written, with one group and with twelve. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../../clients/conformance/runner/script.ts';
import { ROOT, sh } from '../../../clients/conformance/runner/shell.ts';
import type { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { languages } from './drivers.ts';

interface Place {
  readonly client: ApexClient;
  readonly address: string;
  /** Writes the files, and runs the script beside them. It fails unless that exits with 0. */
  run(script: string, files: Record<string, string>): Promise<string>;
}

type Example = (code: string, place: Place) => Promise<void>;

const PYTHON = 'PYTHONPATH="$ROOT/clients/python" python3 -B main.py';
const pythonOf = (code: string, address: string): string =>
  `from apex_kv import ApexClient, ApexError\naddress = "${address}"\nclient = ApexClient(address)\n${code}`;

const report: Example = async (code, { client, address, run }) => {
  const main = `import { ApexClient } from '${ROOT}/clients/js/apex_kv.mjs';
    const [client, build] = [new ApexClient('${address}'), async () => 'built'];
    { ${code} }
    await client.close();`;
  await run(`"${process.execPath}" main.mjs`, { 'main.mjs': main });
  assert.equal(await client.call(['GET', '{report}/text']), 'built');
};

const backup: Example = async (code, { run }) => {
  assert.match(
    await run(code, { 'backup.sh': '#!/bin/sh\necho "token $APEX_LOCK_TOKEN"' }),
    /token \d/,
  );
};

const registration: Example = async (code, { address, run }) => {
  const main = `package main
    import ("apexkv"; "context"; "time")
    func register(ctx context.Context, client *apexkv.Client, id, address string) error {
      ${code}
      return err
    }
    func main() {
      client, err := apexkv.New("${address}")
      if err == nil { err = register(context.Background(), client, "1", "here") }
      if err != nil { panic(err) }
    }`;
  const script =
    'go mod init example; go mod edit -replace "apexkv=$ROOT/clients/go"; go get apexkv';
  await run(`${script}; go run .`, { 'main.go': main });
};

/** It leads until its lock is deleted, and then ends without an error. */
const election: Example = async (code, { client, address, run }) => {
  await client.call(['RPUSH', '{jobs}/due', 'job']);
  const depose = async () => {
    await until('it leads', async () => (await client.call(['LLEN', '{jobs}/running'])) === 1);
    await client.delete('{jobs}/leader');
  };
  await Promise.all([run(PYTHON, { 'main.py': pythonOf(code, address) }), depose()]);
};

const observer: Example = async (code, { address, run }) => {
  assert.match(await run(PYTHON, { 'main.py': pythonOf(`${code}    break\n`, address) }), /nobody/);
};

const guardedScript: Example = async (code, { client, address, run }) => {
  const script = `#!/bin/sh\n${code.replace('127.0.0.1:7001', address)}`;
  await run("kv lock '{report}/lock' -- ./script.sh", { 'script.sh': script });
  assert.equal(await client.call(['GET', '{report}/state']), 'ready');
};

/** In the order of the page. */
const EXAMPLES = { report, backup, registration, election, observer, guardedScript };

function placeAt(fixture: Fixture, client: ApexClient, address: string): Place {
  return {
    client,
    address,
    run(script, files) {
      const folder = fixture.emptyFolder();
      const all = { ...files, kv: `#!/bin/sh\nexec "${LAUNCHER}" "$@"` };
      for (const [name, text] of Object.entries(all)) {
        writeFileSync(join(folder, name), text, { mode: 0o755 });
      }
      return sh(`export PATH="$PWD:$PATH" APEX_NODES=${address}\n${script}`, folder);
    },
  };
}

async function runExamples(fixture: Fixture, groups: number): Promise<void> {
  const page = readFileSync(join(ROOT, 'docs/develop/locks.md'), 'utf8');
  const blocks = [...page.matchAll(/^```(\w+)\n(.*?)^```/gms)];
  assert.equal(blocks.length, Object.keys(EXAMPLES).length, 'an example has no test');
  const runnable = ['sh', ...languages.map(({ name }) => name)];
  const { client, nodes } = await fixture.site({ size: 1, flags: ['--groups', `${groups}`] });
  const place = placeAt(fixture, client, nodes);
  for (const [at, [name, example]] of Object.entries(EXAMPLES).entries()) {
    const [, language, code] = blocks[at]!;
    if (runnable.includes(language!)) await fixture.step(name, () => example(code!, place));
  }
  await fixture.step('lease list, for users of etcd', () => leaseList(place));
}

export function lockExampleTests(): void {
  for (const groups of [1, 12]) {
    systemTest(`kv-lock: the manual's examples work with --groups ${groups}`, (fixture) =>
      runExamples(fixture, groups),
    );
  }
}

async function leaseList({ client, address, run }: Place): Promise<void> {
  const page = readFileSync(join(ROOT, 'docs/develop/clients.md'), 'utf8');
  const [, command] = /`lease list` \| `(.*?)`/.exec(page)!;
  const names = Array.from({ length: 2500 }, (_, n) => `listed${n}`);
  await Promise.all(names.map((name) => client.call(['LEASE', 'GRANT', name, 600_000])));
  const listed = await run(command!.replace('…', address), {});
  assert.deepEqual(listed.trim().split('\n').sort(), names.sort());
}
