/**
 * Tests the import rules. A valid tree passes all of them, and each forbidden import, added on its
 * own, breaks the expected rule.
 */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { cruise, type ICruiseResult } from 'dependency-cruiser';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import rules from '../../.dependency-cruiser.mjs';

const empty = 'export const it = 1;\n';

/** A small tree in the project's shape, every import of which is allowed. */
const validTree: Readonly<Record<string, string>> = {
  'node_modules/xstate/package.json': '{ "name": "xstate", "version": "5.0.0" }',
  'node_modules/xstate/index.js': 'export const createMachine = 1;\n',
  'node_modules/pino/package.json': '{ "name": "pino", "version": "10.0.0" }',
  'node_modules/pino/index.js': 'export const pino = 1;\n',
  'package.json': '{ "type": "module", "dependencies": { "xstate": "5", "pino": "10" } }',
  'tsconfig.json': '{ "compilerOptions": { "module": "nodenext" } }',
  'native/addon.ts': empty,
  'clients/js/client.js': empty,
  'clients/conformance/script.ts': "import '../js/client.js';\nimport '../../src/base/bits.ts';\n",
  'scripts/commands.ts': empty,
  'test/system/cluster.ts': empty,
  'ui/files.ts': empty,
  'src/runtime/testing/journal.ts': empty,
  'src/test-server/server.ts': "import '../../sim/world/world.ts';\n",
  'src/runtime/disk.test.ts': "import './testing/journal.ts';\n",
  'sim/world/world.ts': "import { it } from '../../src/node/turn.ts';\nexport const world = it;\n",
  'sim/cli/main.ts': "import 'node:fs';\nimport '../world/world.ts';\n",
  'sim/conformance/disk.ts': "import 'node:fs';\nimport '../../src/runtime/disk.ts';\n",
  'src/backup/file.ts': empty,
  'src/misc/unused.ts': empty,
  'src/base/bits.ts': empty,
  'src/base/bytes.ts': "import './bits.ts';\nexport const it = 1;\n",
  'src/base/tree.ts': "import type { Leaf } from './leaf.ts';\nexport type Tree = Leaf;\n",
  'src/base/leaf.ts': "import type { Tree } from './tree.ts';\nexport type Leaf = Tree | 1;\n",
  'src/core/types.ts': "import { it } from '../base/bytes.ts';\nexport type Term = typeof it;\n",
  'src/core/raft/vote.ts': "import '../types.ts';\nexport const it = 1;\n",
  'src/core/raft/step.ts': "import './vote.ts';\nexport const it = 1;\n",
  'src/core/raft/step.test.ts': "import 'node:fs';\nimport 'pino';\nimport './step.ts';\n",
  'src/core/wal/step.ts': empty,
  'src/core/budget/job.ts': empty,
  'src/core/commands/row.ts': "import '../budget/job.ts';\nimport '../types.ts';\n",
  'src/core/access/check.ts': "import '../commands/row.ts';\n",
  'src/core/engine/state.ts': "import '../access/check.ts';\n",
  'src/core/engine/state.test.ts': "import '../apply/table.ts';\n",
  'src/core/features/feature.ts': "import '../engine/state.ts';\n",
  'src/core/features/zsets/scores.ts': empty,
  'src/core/features/zsets/holding.ts': empty,
  'src/transfer/paths.ts': "import '../core/features/zsets/holding.ts';\n",
  'src/core/features/zsets/public.ts': "export { it } from './scores.ts';\n",
  'src/core/features/geo/feature.ts': "import '../feature.ts';\nimport '../zsets/public.ts';\n",
  'src/core/apply/table.ts': "import '../features/geo/feature.ts';\n",
  'src/core/protocol/step.ts':
    "import '../apply/table.ts';\nimport '../features/zsets/public.ts';\n",
  'src/core/transaction-reader.ts': empty,
  'src/core/engine/transactions/payload-reader.ts': empty,
  'src/ports/disk.ts': "import type { Term } from '../core/types.ts';\nexport type Disk = Term;\n",
  'src/node/turn.ts': [
    "import './routing/route-requests.ts';",
    "import type { Disk } from '../ports/disk.ts';",
    "import '../core/raft/step.ts';",
    'export const it: Disk = 1;',
  ].join('\n'),
  'src/node/common.ts': empty,
  'src/node/state.ts': "import type { it } from './forwarding/leader.ts';\n",
  'src/node/charts/actor.ts': "import 'xstate';\n",
  'src/node/clients/slots.ts': empty,
  'src/node/forwarding/leader.ts': empty,
  'src/node/metrics/call-counts.ts': "import './stages.ts';\n",
  'src/node/metrics/stages.ts': "import type { it } from '../common.ts';\n",
  'src/node/misc/unused.ts': empty,
  'src/node/repair/rebuild.ts': "import '../requests/replies.ts';\n",
  'src/node/requests/replies.ts': empty,
  'src/node/requests/summary.ts': "import '../../core/transaction-reader.ts';\n",
  'src/node/routing/route-requests.ts': "import '../common.ts';\nimport '../clients/slots.ts';\n",
  'src/runtime/disk.ts': "import 'node:fs';\nimport 'pino';\nimport '../../native/addon.ts';\n",
  'src/runtime/net/open.ts': empty,
  'src/operator/http/route.ts': "import '../../runtime/net/open.ts';\nexport const it = 1;\n",
  'src/operator/api.ts': "import './http/route.ts';\nexport const it = 1;\n",
  'src/cli/serve.ts': "import '../runtime/disk.ts';\nimport '../../sim/cli/main.ts';\n",
  'src/main.ts': "import './cli/serve.ts';\n",
};

/** [the rule that must fail, the file, its import] */
const violations: readonly (readonly [string, string, string])[] = [
  ['folders-are-known', 'src/index.ts', "import './misc/unused.ts';"],
  ['folders-in-order', 'src/transfer/file.ts', "import type { it } from '../backup/file.ts';"],
  ['base-is-a-leaf', 'src/base/upwards.ts', "import '../core/types.ts';"],
  ['lua-stands-alone', 'src/lua/files.ts', "import 'node:fs';"],
  ['base-is-a-leaf', 'src/base/npm.ts', "import 'pino';"],
  ['base-is-a-leaf', 'src/base/builtin.ts', "import 'node:crypto';"],
  ['core-shared-imports-base', 'src/core/entry.ts', "import './raft/vote.ts';"],
  ['store-stands-alone', 'src/core/rdb/machine.ts', "import '../raft/vote.ts';"],
  ['core-shared-imports-base', 'src/core/npm.ts', "import 'xstate';"],
  ['core-shared-imports-base', 'src/core/builtin.ts', "import 'node:fs';"],
  ['core-shared-imports-base', 'src/core/words.ts', "import type { it } from './commands/row.ts';"],
  ['store-floors-in-order', 'src/core/budget/words.ts', "import '../commands/row.ts';"],
  ['store-floors-in-order', 'src/core/commands/rights.ts', "import '../access/check.ts';"],
  ['store-floors-in-order', 'src/core/commands/state.ts', "import '../engine/state.ts';"],
  [
    'store-floors-in-order',
    'src/core/engine/zsets.ts',
    "import type { it } from '../features/zsets/public.ts';",
  ],
  ['store-floors-in-order', 'src/core/features/geo/table.ts', "import '../../apply/table.ts';"],
  [
    'features-hide-their-insides',
    'src/core/features/geo/inside.ts',
    "import type { it } from '../zsets/scores.ts';",
  ],
  [
    'command-readers-see-the-table',
    'src/core/protocol/inside.ts',
    "import '../features/zsets/scores.ts';",
  ],
  [
    'features-by-their-public-files',
    'src/core/apply/inside.ts',
    "import '../features/zsets/scores.ts';",
  ],
  [
    'features-by-their-public-files',
    'src/node/storage/inside.ts',
    "import type { it } from '../../core/features/zsets/scores.ts';",
  ],
  [
    'features-by-their-public-files',
    'src/operator/keys/holding.ts',
    "import '../../core/features/zsets/holding.ts';",
  ],
  ['tools-see-no-insides', 'src/backup/inside.ts', "import '../core/features/zsets/scores.ts';"],
  ['store-stands-alone', 'src/core/engine/npm.ts', "import 'xstate';"],
  ['command-readers-see-the-table', 'src/core/protocol/store.ts', "import '../engine/state.ts';"],
  ['command-readers-see-the-table', 'src/core/protocol/raft.ts', "import '../raft/vote.ts';"],
  ['lua-stands-alone', 'src/lua/store.ts', "import type { it } from '../core/engine/state.ts';"],
  [
    'machines-stand-alone',
    'src/core/wal/store.ts',
    "import type { it } from '../engine/state.ts';",
  ],
  ['machines-stand-alone', 'src/core/wal/commands.ts', "import '../commands/row.ts';"],
  ['machines-stand-alone', 'src/core/wal/machine.ts', "import '../raft/vote.ts';"],
  ['machines-stand-alone', 'src/core/wal/type.ts', "import type { it } from '../raft/vote.ts';"],
  ['machines-stand-alone', 'src/core/wal/port.ts', "import '../../ports/disk.ts';"],
  ['machines-stand-alone', 'src/core/wal/npm.ts', "import 'xstate';"],
  ['machines-stand-alone', 'src/core/wal/builtin.ts', "import 'node:fs';"],
  ['machines-stand-alone', 'src/core/wal/upwards.ts', "import '../../node/turn.ts';"],
  ['ports-are-vocabulary', 'src/ports/node.ts', "import type { it } from '../node/turn.ts';"],
  [
    'ports-are-vocabulary',
    'src/ports/machine.ts',
    "import type { it } from '../core/wal/step.ts';",
  ],
  ['ports-are-types', 'src/ports/value.ts', "import { it } from '../base/bytes.ts';"],
  ['node-is-portable', 'src/node/runtime.ts', "import 'pino';"],
  ['node-is-portable', 'src/node/builtin.ts', "import 'node:net';"],
  ['node-folders-are-known', 'src/node/stray.ts', "import './misc/unused.ts';"],
  ['node-folders-in-order', 'src/node/storage/later.ts', "import '../repair/rebuild.ts';"],
  [
    'node-folders-in-order',
    'src/node/storage/type.ts',
    "import type { it } from '../forwarding/leader.ts';",
  ],
  [
    'node-folders-see-their-views',
    'src/node/storage/whole.ts',
    "import type { it } from '../state.ts';",
  ],
  ['node-shared-files-are-leaves', 'src/node/config.ts', "import './clients/slots.ts';"],
  [
    'node-state-imports-no-later-folder',
    'src/node/group.ts',
    "import type { it } from './requests/replies.ts';",
  ],
  [
    'node-parts-know-no-whole',
    'src/node/group-state/feed.ts',
    "import type { it } from '../common.ts';",
  ],
  ['node-turn-is-the-top', 'src/node/storage/upwards.ts', "import '../turn.ts';"],
  ['node-clients-stand-alone', 'src/node/clients/state.ts', "import '../common.ts';"],
  [
    'node-routing-names-no-feature',
    'src/node/routing/repairs.ts',
    "import '../repair/rebuild.ts';",
  ],
  ['node-replies-through-requesters', 'src/node/repair/client.ts', "import '../clients/slots.ts';"],
  [
    'node-replies-through-requesters',
    'src/node/repair/peer.ts',
    "import '../forwarding/leader.ts';",
  ],
  ['node-observers-are-passive', 'src/node/metrics/active.ts', "import '../common.ts';"],
  [
    'node-reads-summaries',
    'src/node/routing/steps.ts',
    "import '../../core/transaction-reader.ts';",
  ],
  [
    'node-reads-summaries',
    'src/node/routing/words.ts',
    "import '../../core/engine/transactions/payload-reader.ts';",
  ],
  ['node-xstate-in-charts', 'src/node/requests/chart.ts', "import 'xstate';"],
  ['machines-are-tested-alone', 'src/core/wal/step.test.ts', "import '../raft/step.ts';"],
  ['folders-in-order', 'src/runtime/route.ts', "import type { it } from '../operator/api.ts';"],
  [
    'runtime-folders-in-order',
    'src/runtime/peers/up.ts',
    "import type { it } from '../net/open.ts';",
  ],
  ['runtime-shared-files-are-leaves', 'src/runtime/entropy.ts', "import './net/open.ts';"],
  [
    'operator-folders-in-order',
    'src/operator/health/up.ts',
    "import type { it } from '../http/route.ts';",
  ],
  [
    'server-folders-name-their-facts',
    'src/operator/keys/whole.ts',
    "import '../../node/state.ts';",
  ],
  ['operator-server-is-the-top', 'src/operator/keys/up.ts', "import type { it } from '../api.ts';"],
  ['runtime-behind-the-root', 'sim/world/real.ts', "import '../../src/runtime/disk.ts';"],
  ['runtime-behind-the-root', 'sim/cli/real.ts', "import '../../src/runtime/disk.ts';"],
  ['root-is-the-top', 'sim/world/cli.ts', "import '../../src/cli/serve.ts';"],
  ['root-is-the-top', 'src/runtime/main.ts', "import '../main.ts';"],
  ['native-behind-the-runtime', 'src/cli/native.ts', "import '../../native/addon.ts';"],
  ['native-behind-the-runtime', 'sim/conformance/native.ts', "import '../../native/addon.ts';"],
  ['production-knows-no-simulator', 'src/runtime/sim.ts', "import '../../sim/world/world.ts';"],
  ['faults-stay-in-the-test-server', 'src/cli/serve.ts', "import '../test-server/server.ts';"],
  ['product-stands-alone', 'src/runtime/page.ts', "import '../../ui/files.ts';"],
  ['product-stands-alone', 'src/cli/prompt.test.ts', "import '../../test/system/cluster.ts';"],
  [
    'simulator-stands-on-the-product',
    'sim/cli/docs.test.ts',
    "import '../../scripts/commands.ts';",
  ],
  [
    'clients-know-no-cluster',
    'clients/conformance/run.ts',
    "import '../../test/system/cluster.ts';",
  ],
  ['library-stands-alone', 'clients/js/bits.js', "import '../../src/base/bits.ts';"],
  ['library-by-its-entry', 'src/client/pool.ts', "import '../../clients/js/client.js';"],
  ['product-knows-no-test-code', 'src/runtime/clock.ts', "import './testing/journal.ts';"],
  ['simulator-runs-in-a-browser', 'sim/world/clock.ts', "import 'node:perf_hooks';"],
  ['no-cycles', 'src/base/bits.ts', "import './bytes.ts';"],
  ['no-dead-imports', 'src/base/dead.ts', "import './missing.ts';"],
  ['no-test-imports', 'src/base/helped.ts', "import './bytes.test.ts';"],
];

let root = '';
let brokenByValidTree: readonly string[] = [];
const brokenByFile = new Map<string, readonly string[]>();

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'apex-walls-'));
  for (const [file, text] of Object.entries(validTree)) write(file, text);
  write('src/base/bytes.test.ts', empty);
  brokenByValidTree = await rulesBroken();
  for (const [, file, text] of violations) {
    write(file, `${text}\n`);
    brokenByFile.set(file, await rulesBroken());
    restore(file);
  }
});

afterAll(() => rmSync(root, { recursive: true, force: true }));

function write(file: string, text: string): void {
  mkdirSync(dirname(join(root, file)), { recursive: true });
  writeFileSync(join(root, file), text);
}

function restore(file: string): void {
  const original = validTree[file];
  if (original === undefined) rmSync(join(root, file));
  else write(file, original);
}

async function rulesBroken(): Promise<readonly string[]> {
  const reply = await cruise(['src', 'sim', 'clients'], {
    ...rules.options,
    tsConfig: { fileName: join(root, 'tsconfig.json') },
    baseDir: root,
    validate: true,
    ruleSet: { forbidden: rules.forbidden },
  });
  const { summary } = reply.output as ICruiseResult;
  return summary.violations.map((violation) => violation.rule.name);
}

describe('the import rules', () => {
  test('let a valid tree pass', () => {
    expect(brokenByValidTree).toEqual([]);
  });

  test.each(violations)('%s: refuses %s with %s', (rule, file) => {
    expect(brokenByFile.get(file)).toContain(rule);
  });

  test('each have a violation in this test', () => {
    const proved = new Set(violations.map(([rule]) => rule));
    expect(proved).toEqual(new Set(rules.forbidden.map((rule) => rule.name)));
  });
});

test.each([
  ['src/node', 12],
  ['src/runtime', 15],
])('%s has at most %i files beside its folders', (folder, filesMax) => {
  const entries = readdirSync(new URL(`../../${folder}`, import.meta.url), { withFileTypes: true });
  expect(entries.filter((entry) => entry.isFile()).length).toBeLessThanOrEqual(filesMax);
});
