import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { expect, test } from 'vitest';
import { Audit } from '../../src/runtime/access/audit.ts';
import { SYSTEM_CLOCK } from '../../src/runtime/clock.ts';
import type { LogFormat } from '../../src/runtime/log/formats.ts';
import { DaemonLog } from '../../src/runtime/log/log.ts';
import { kv, ROOT, startNode } from './node.ts';

/** The lines of a node's whole life, and of a second one that finds the directory locked. */
async function capture(format: LogFormat): Promise<string[]> {
  const { cluster } = await startNode(['--log-format', format, '--debug']);
  const refused = await kv(...cluster.argsOf(1)).ended;
  await cluster.stop();
  const output = cluster.output(1) + refused.stdout;
  expect(output).toMatch(/leads term.*has stopped.*DATA_DIR_LOCKED/s);
  return output.trimEnd().split('\n');
}

function errorLine(format: LogFormat, err: unknown): string {
  let written = '';
  const write = (line: string) => {
    written = line.trimEnd();
  };
  const source = { format, debug: false, service: 'apex-kv', version: '1.2.3', node: 1 };
  DaemonLog.to({ write }, source).error({ component: 'disk', event: 'disk.error', err }, 'failed');
  return written;
}

function auditLine(format: LogFormat): string {
  let written = '';
  const source = { format, debug: false, service: 'apex-kv', version: '1.2.3', node: 1 };
  const write = (line: string) => {
    written = line.trimEnd();
  };
  const log = DaemonLog.to({ write }, source);
  const author = { node: 2, id: '-', address: '10.0.0.9:1', user: 'app' };
  const action = { kind: 'flush', database: null, words: ['FLUSHALL'] } as const;
  new Audit(log, SYSTEM_CLOCK).audited(0, { ...author, ...action, time: Date.now(), revision: 7 });
  return written;
}

test.each(['json', 'ecs', 'datadog'] as const)('%s: every line fits the schema', async (format) => {
  const schema = readFileSync(join(ROOT, `deploy/logs/${format}.schema.json`), 'utf8');
  const validate = new Ajv().compile(JSON.parse(schema));
  const made = [errorLine(format, new Error('two\nlines')), auditLine(format)];
  for (const line of [...(await capture(format)), ...made]) {
    const fields = JSON.parse(line);
    validate(fields);
    expect(validate.errors, line).toBeNull();
    // Parsing hides a repeated key, and Elasticsearch refuses it.
    expect(JSON.stringify(fields)).toBe(line);
  }
  expect(validate(JSON.parse(auditLine(format).replace('"revision"', '"other"')))).toBe(false);
  expect(validate(JSON.parse(errorLine(format === 'ecs' ? 'json' : 'ecs', null)))).toBe(false);
});

test('pretty: every line has a time, a level and a message, and no colours in a pipe', async () => {
  // An error's stack follows on indented lines.
  const lines = (await capture('pretty')).filter((line) => !line.startsWith(' '));
  for (const line of lines) expect(line).toMatch(/^\[[\d:.]+\] (DEBUG|INFO|WARN|FATAL): \P{Cc}+$/u);
});
