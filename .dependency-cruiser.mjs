// The import rules (docs/internals/architecture.md). test/tree/walls.tool.test.ts shows that each one catches
// a violation.
//
// Where possible, a rule lists what is allowed, so that unforeseen imports are forbidden too. Tests
// beside the code may use npm packages and Node. The rules between the project's top folders apply
// to them as well.

const TEST = '\\.test\\.ts$';
const BASE = '^src/base/';
/** The types and codecs beside the core's folders, which every machine may import. */
const CORE_SHARED = '^src/core/[^/]+\\.ts$';
const FEATURE = '^src/core/features/([^/]+)/';
/** The two files of a feature that the rest of src may import. */
const FEATURE_FRONT = '^src/core/features/[^/]+/(feature|public)\\.ts$';
/** The tools that copy data may also import the file in which a feature says how its data is copied. */
const FEATURE_HOLDING = '^src/core/features/.+/holding\\.ts$';
const COPYING_TOOLS = '^src/(transfer|backup|cli)/';
const PORTS = '^src/ports/';
const TEST_SERVER = '^src/test-server/';
/** What runs a node in a real process. */
const SERVER = '^src/(runtime|operator|daemon)/';
/** What puts the runtime together: the command line, the library and the test server. */
const COMPOSITION_ROOT = '^src/((main|commands|index|testing)\\.ts$|cli/|embedded/|test-server/)';
/** The engines of backup, restore, import and export. They run in the command line's process. */
const ENGINES = '^src/(backup|transfer)/';
/** What is built on the product, the simulator and the clients. */
const ABOVE = '^(ui|scripts|test|bench|deploy)/';
const NODE = '^src/node/';
const NODE_FOLDER = '^src/node/[^/]+/';
/** The files beside the folders that every folder may import. */
const NODE_SHARED = '^src/node/(common|group|route|config|contract)\\.ts$';

/** Those of them that describe the node's state. The other two lie below all folders. */
const NODE_STATE = '^src/node/(common|group|route)\\.ts$';

/** The top folders of src. Each imports only those before it, even types. */
const FOLDER_ORDER = [
  ...['base', 'core', 'ports', 'lua', 'stemmers', 'node', 'terminal', 'client', 'runtime'],
  ...['operator', 'daemon', 'transfer', 'backup', 'cli', 'embedded', 'test-server'],
];

/** @param {string[]} names */
const folders = (...names) => `^src/(${names.join('|')})/`;

/** @param {string[]} names */
const coreFolders = (...names) => `^src/core/(${names.join('|')})/`;

/** The folders of src/core below the store: what commands, rights and records are. */
const VOCABULARY_ORDER = ['budget', 'commands', 'access', 'etcd', 'roster', 'placement', 'rdb'];
const VOCABULARY = coreFolders(...VOCABULARY_ORDER);
/** The store and what it stands on, from the lowest floor up. Each imports only those before it, even types. */
const STORE_ORDER = [...VOCABULARY_ORDER, 'engine', 'features', 'apply'];
const STORE = coreFolders(...STORE_ORDER);
/** The table of commands, the list of features, and the reader of a request's commands. */
const STORE_FRONT = '^src/core/(apply/(table|features)|engine/transactions/payload-reader)\\.ts$';
/** The two machines that read commands, and so need more than the shared files. */
const COMMAND_READERS = coreFolders('protocol', 'switch-over');

/** @param {string[]} names */
const nodeFolders = (...names) => `^src/node/(${names.join('|')})/`;

/** The first folders of src/node. The types of NODE_STATE are made of their types. */
const NODE_STATE_FOLDERS = ['charts', 'cluster', 'clients', 'group-state'];
/** The folders of src/node. Each imports only those before it, even types. */
export const NODE_ORDER = [
  ...NODE_STATE_FOLDERS,
  ...['metrics', 'raft-trace', 'requests', 'spreading'],
  ...['replication', 'storage', 'feeds', 'reads', 'cache', 'proposals', 'leadership', 'forwarding'],
  ...['entries', 'repair', 'script-effects', 'snapshots', 'values', 'streaming'],
  ...['replicas', 'membership'],
  'placement',
  ...[
    'pubsub',
    'directory',
    'watch',
    'redelivery',
    'waiters',
    'etcd',
    'routing',
    'direct',
    'lifecycle',
    'admin',
  ],
];
/** The folders that keep the node and its replicas running. */
const UPKEEP = nodeFolders(
  ...['replication', 'storage', 'leadership', 'entries', 'repair', 'snapshots'],
  ...['replicas', 'membership', 'placement', 'lifecycle'],
);
/** The folders that every request needs. Routing imports no others. */
const ROUTING_MAY_IMPORT = nodeFolders(
  ...['group-state', 'clients', 'metrics', 'requests', 'spreading', 'replication', 'storage'],
  ...['reads', 'proposals', 'forwarding', 'replicas', 'routing'],
);
/** The folders that only track or record what the others do. */
const PASSIVE = nodeFolders('charts', 'metrics', 'raft-trace');

/** The folders of src/runtime. Each imports only those before it, even types. */
export const RUNTIME_ORDER = [
  ...['log', 'supervision', 'tls', 'disk', 'peers', 'net', 'native', 'memory'],
  ...['access', 'members', 'apply', 'etcd-files'],
];
/** The same for src/operator. The folders from `http` on have the routes. */
export const OPERATOR_ORDER = [
  ...['groups', 'standby', 'health', 'changes', 'status', 'metrics'],
  ...['http', 'dashboard', 'settings', 'membership', 'users', 'keys', 'collections', 'search'],
  ...['etcd', 'console', 'audit', 'backup', 'usage', 'activity', 'doctor'],
];

/** @typedef {import('dependency-cruiser').IForbiddenRuleType} Rule */

/**
 * The product's code in `from` may import what matches `only`, and nothing else.
 * @returns {Rule}
 */
const mayImportOnly = (name, comment, from, only) => ({
  name,
  comment,
  severity: 'error',
  from: { path: from, pathNot: TEST },
  to: { pathNot: only },
});

/**
 * Files that match `from` must not import files that match `to`.
 * @returns {Rule}
 */
const mustNotImport = (name, comment, from, to) => ({
  name,
  comment,
  severity: 'error',
  from,
  to,
});

/**
 * Each folder of src/`top` imports only the folders before it in `order`, which must list them all.
 * @param {string} top
 * @param {string[]} order
 * @returns {Rule[]}
 */
const serverFoldersInOrder = (top, order) =>
  order.map((folder, place) =>
    mustNotImport(
      `${top}-folders-in-order`,
      `A folder of src/${top} imports only the folders before it in ${top.toUpperCase()}_ORDER.`,
      { path: `^src/${top}/${folder}/`, pathNot: TEST },
      {
        path: `^src/${top}/[^/]+/`,
        pathNot: `^src/${top}/(${order.slice(0, place + 1).join('|')})/`,
      },
    ),
  );

export default {
  forbidden: [
    mustNotImport(
      'folders-are-known',
      'Add a new folder of src to FOLDER_ORDER.',
      {},
      { path: '^src/[^/]+/', pathNot: folders(...FOLDER_ORDER) },
    ),
    ...FOLDER_ORDER.map((folder, place) =>
      mustNotImport(
        'folders-in-order',
        'A folder of src imports only the folders before it in FOLDER_ORDER. Tests may use any.',
        { path: folders(folder), pathNot: [TEST, '/testing/'] },
        { path: '^src/', pathNot: folders(...FOLDER_ORDER.slice(0, place + 1)) },
      ),
    ),
    mayImportOnly('base-is-a-leaf', 'base imports only base.', BASE, [BASE]),
    mayImportOnly(
      'core-shared-imports-base',
      'The files beside the folders of the core import only base and each other.',
      CORE_SHARED,
      [BASE, CORE_SHARED],
    ),
    mustNotImport(
      'machines-stand-alone',
      'A machine imports base, the shared files of the core and itself, never another machine or the store.',
      { path: '^src/core/([^/]+)/', pathNot: [TEST, STORE, COMMAND_READERS] },
      { pathNot: [BASE, CORE_SHARED, '^src/core/$1/'] },
    ),
    mustNotImport(
      'command-readers-see-the-table',
      'Of the store, these machines import only the vocabulary, STORE_FRONT and the public files of features.',
      { path: COMMAND_READERS, pathNot: [TEST, '/testing/'] },
      {
        pathNot: [BASE, CORE_SHARED, '^src/core/$1/', VOCABULARY, FEATURE_FRONT, STORE_FRONT],
      },
    ),
    mayImportOnly('store-stands-alone', 'The store imports no other machine.', STORE, [
      BASE,
      CORE_SHARED,
      STORE,
    ]),
    ...STORE_ORDER.slice(0, -1).map((folder, place) =>
      mustNotImport(
        'store-floors-in-order',
        'A floor of the store imports only the floors before it in STORE_ORDER. So the engine imports no feature: it offers hooks.',
        { path: coreFolders(folder), pathNot: [TEST, '/testing/'] },
        { path: coreFolders(...STORE_ORDER.slice(place + 1)) },
      ),
    ),
    mustNotImport(
      'features-hide-their-insides',
      'A feature imports only the public.ts or the feature.ts of another.',
      { path: FEATURE, pathNot: [TEST, '/testing/'] },
      { path: FEATURE, pathNot: ['^src/core/features/$1/', FEATURE_FRONT] },
    ),
    mustNotImport(
      'features-by-their-public-files',
      'Code outside a feature imports only its public.ts or feature.ts. Export what the caller needs, or move the code to its only user.',
      { path: '^src/', pathNot: [FEATURE, COPYING_TOOLS, TEST, '/testing/'] },
      { path: FEATURE, pathNot: FEATURE_FRONT },
    ),
    mustNotImport(
      'tools-see-no-insides',
      'A tool imports only the public.ts, feature.ts or holding.ts of a feature.',
      { path: COPYING_TOOLS, pathNot: [TEST, '/testing/'] },
      { path: FEATURE, pathNot: [FEATURE_FRONT, FEATURE_HOLDING] },
    ),
    mayImportOnly(
      'ports-are-vocabulary',
      'Ports use the types of base and core, but not those of a machine.',
      PORTS,
      [BASE, CORE_SHARED, VOCABULARY, FEATURE_FRONT, PORTS],
    ),
    mustNotImport(
      'ports-are-types',
      'Ports are types only.',
      { path: PORTS },
      { dependencyTypesNot: ['type-only'] },
    ),
    mayImportOnly(
      'lua-stands-alone',
      'The engine of scripts imports only base, the shared files of the core and the vocabulary of commands. Machines get it as a value.',
      '^src/lua/',
      [BASE, CORE_SHARED, coreFolders('budget', 'commands'), '^src/lua/'],
    ),
    mayImportOnly(
      'node-is-portable',
      'The node runs in production and in the simulator, so it imports from neither.',
      NODE,
      [BASE, '^src/core/', PORTS, NODE, '^node_modules/xstate/'],
    ),
    mustNotImport(
      'node-folders-are-known',
      'Add a new folder of src/node to NODE_ORDER.',
      {},
      { path: NODE_FOLDER, pathNot: nodeFolders(...NODE_ORDER) },
    ),
    ...NODE_ORDER.slice(0, -1).map((folder, place) =>
      mustNotImport(
        'node-folders-in-order',
        'A folder of src/node imports only the folders before it in NODE_ORDER. Move the field down, or let the caller pass its value.',
        { path: nodeFolders(folder), pathNot: TEST },
        { path: nodeFolders(...NODE_ORDER.slice(place + 1)) },
      ),
    ),
    mustNotImport(
      'node-folders-see-their-views',
      'Only the files beside the folders see the whole state. A folder takes the type of its view.ts.',
      { path: [NODE_FOLDER, NODE_SHARED], pathNot: [TEST, '/testing/'] },
      { path: '^src/node/state\\.ts$' },
    ),
    mustNotImport(
      'node-shared-files-are-leaves',
      'config.ts and contract.ts lie below the rest of the node.',
      { path: NODE_SHARED, pathNot: NODE_STATE },
      { path: NODE, pathNot: '^src/node/(config|contract)\\.ts$' },
    ),
    mustNotImport(
      'node-state-imports-no-later-folder',
      'common.ts, group.ts and route.ts import only NODE_STATE_FOLDERS. Move the type of the field into group-state.',
      { path: NODE_STATE },
      { path: NODE, pathNot: [NODE_SHARED, nodeFolders(...NODE_STATE_FOLDERS)] },
    ),
    mustNotImport(
      'node-parts-know-no-whole',
      'common.ts, group.ts and route.ts import these folders, so these must not import them.',
      { path: nodeFolders(...NODE_STATE_FOLDERS), pathNot: [TEST, '/testing/'] },
      { path: NODE_STATE },
    ),
    mustNotImport(
      'node-turn-is-the-top',
      'The turn calls into the folders. They import only the shared files beside it.',
      { path: NODE_FOLDER, pathNot: TEST },
      { path: NODE, pathNot: [NODE_FOLDER, NODE_SHARED] },
    ),
    mustNotImport(
      'node-clients-stand-alone',
      'Client connections do not depend on groups, Raft or the disk.',
      { path: nodeFolders('clients'), pathNot: TEST },
      {
        path: NODE,
        pathNot: [nodeFolders('clients'), '^src/node/config\\.ts$'],
      },
    ),
    mustNotImport(
      'node-routing-names-no-feature',
      'Routing imports no feature, not even its types. A feature gets a line in src/node/request-features.ts.',
      { path: nodeFolders('routing'), pathNot: TEST },
      { path: [NODE_FOLDER, FEATURE], pathNot: ROUTING_MAY_IMPORT },
    ),
    mustNotImport(
      'node-replies-through-requesters',
      'Code outside the request path replies through a Requester, whatever its kind.',
      { path: [UPKEEP, PASSIVE], pathNot: TEST },
      {
        path: [
          nodeFolders('clients'),
          '^src/node/(forwarding/(leader|follower)|requests/served-streams)\\.ts$',
        ],
        pathNot: '^src/node/clients/requester\\.ts$',
      },
    ),
    mustNotImport(
      'node-observers-are-passive',
      'Charts, metrics and the trace import only types from the rest of the node.',
      { path: PASSIVE, pathNot: TEST },
      { path: NODE, pathNot: '^src/node/$1/', dependencyTypesNot: ['type-only'] },
    ),
    mustNotImport(
      'node-reads-summaries',
      'Only two files decode a request. The rest of the node asks requests/summary.ts.',
      { path: NODE, pathNot: ['^src/node/(requests/summary|clients/native-commands)\\.ts$', TEST] },
      {
        path: '^src/core/(transaction|engine/transactions/payload)-reader\\.ts$',
        dependencyTypesNot: ['type-only'],
      },
    ),
    mustNotImport(
      'node-xstate-in-charts',
      'Only the charts use XState, which is too slow for the request path.',
      { path: NODE, pathNot: [nodeFolders('charts'), TEST] },
      { path: '^node_modules/xstate/' },
    ),
    mustNotImport(
      'machines-are-tested-alone',
      'A machine is tested alone; machines meet in src/node and in the simulator.',
      { path: '^src/core/([^/]+)/.*\\.test\\.ts$' },
      { path: '^src/core/[^/]+/', pathNot: ['^src/core/$1/', STORE] },
    ),
    ...serverFoldersInOrder('runtime', RUNTIME_ORDER),
    mustNotImport(
      'runtime-shared-files-are-leaves',
      'All folders of src/runtime may import the files beside them, so these import no folder.',
      { path: '^src/runtime/[^/]+$', pathNot: TEST },
      { path: '^src/runtime/[^/]+/' },
    ),
    mustNotImport(
      'server-folders-name-their-facts',
      "Only the daemon sees the node's whole state. Name the fields with NodeFacts of src/runtime/node-facts.ts.",
      { path: '^src/(runtime|operator)/', pathNot: ['/node-facts\\.ts$', TEST, '/testing/'] },
      { path: '^src/node/state\\.ts$' },
    ),
    ...serverFoldersInOrder('operator', OPERATOR_ORDER),
    mustNotImport(
      'operator-server-is-the-top',
      'The HTTP server and its list of routes call into the folders of src/operator, never the reverse.',
      { path: '^src/operator/[^/]+/', pathNot: TEST },
      { path: '^src/operator/(server|api)\\.ts$' },
    ),
    mustNotImport(
      'runtime-behind-the-root',
      'Only the composition root, the engines and the conformance suite know the runtime.',
      { pathNot: [SERVER, COMPOSITION_ROOT, ENGINES, '^sim/conformance/', '^test/'] },
      { path: SERVER },
    ),
    mustNotImport(
      'root-is-the-top',
      'Only tests import the composition root.',
      { pathNot: [COMPOSITION_ROOT, '^test/', `${ENGINES}(testing/|.*${TEST})`] },
      { path: COMPOSITION_ROOT },
    ),
    mustNotImport(
      'native-behind-the-runtime',
      'Only the runtime knows the native helper.',
      { pathNot: ['^src/runtime/', '^native/'] },
      { path: ['^native/', '\\.node$'] },
    ),
    mustNotImport(
      'production-knows-no-simulator',
      'Only the command line and the test server may use the simulator; there is no simulator build.',
      { path: '^src/', pathNot: ['^src/main\\.ts$', '^src/cli/', TEST_SERVER, TEST] },
      { path: '^sim/' },
    ),
    mustNotImport(
      'faults-stay-in-the-test-server',
      'Only its two entry points load the test server, so a real node has no fault switch.',
      { path: '^(src|sim)/', pathNot: [TEST_SERVER, '^src/(testing|commands)\\.ts$', TEST] },
      { path: TEST_SERVER },
    ),
    mustNotImport(
      'product-stands-alone',
      'The dashboard, the tools and the system tests import the product, never the reverse.',
      { path: '^src/' },
      { path: [ABOVE, '^clients/conformance/'] },
    ),
    mustNotImport(
      'simulator-stands-on-the-product',
      'The simulator imports the product, and nothing that is built on either.',
      { path: '^sim/' },
      { path: [ABOVE, '^clients/'] },
    ),
    mustNotImport(
      'clients-know-no-cluster',
      'The libraries and their specification start no nodes; test/system/clients does.',
      { path: '^clients/' },
      { path: [ABOVE, '^sim/'] },
    ),
    mustNotImport(
      'library-stands-alone',
      'The JavaScript client is a package of its own.',
      { path: '^clients/js/', pathNot: TEST },
      { path: '^src/' },
    ),
    mustNotImport(
      'library-by-its-entry',
      'The product uses only what the JavaScript client exports.',
      { path: '^src/' },
      { path: '^clients/js/', pathNot: '^clients/js/apex_kv\\.' },
    ),
    mustNotImport(
      'product-knows-no-test-code',
      'The package leaves out the folders named testing.',
      { path: '^(src|sim)/', pathNot: [TEST, '/testing/', '^sim/conformance/'] },
      { path: '^src/.*/testing/' },
    ),
    mustNotImport(
      'simulator-runs-in-a-browser',
      'The simulator imports no Node module outside its command line and the conformance suite.',
      { path: '^sim/', pathNot: ['^sim/cli/', '^sim/conformance/', TEST] },
      { dependencyTypes: ['core'] },
    ),
    mustNotImport(
      'no-cycles',
      'Modules must not load each other. Types may refer to each other.',
      {},
      { circular: true, viaOnly: { dependencyTypesNot: ['type-only'] } },
    ),
    mustNotImport('no-dead-imports', 'Every import must resolve.', {}, { couldNotResolve: true }),
    mustNotImport(
      'no-test-imports',
      'The product does not import tests.',
      { pathNot: TEST },
      { path: TEST },
    ),
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'node'] },
  },
};
