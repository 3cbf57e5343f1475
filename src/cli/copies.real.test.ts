/**
 * Crosses each tool that copies data with each state of its source and of its target, on real nodes.
 *
 * A cell is OK if the tool succeeds with the right keys, which testing/copy-tools.ts checks. Otherwise it has
 * the cause that the refusal must name, and the tool must have removed no key from its target.
 */
import { type ExpectStatic, test, vi } from 'vitest';
import { followRecordOf } from '../core/features/follow/fence.ts';
import { NODE_DEFAULTS } from '../node/config.ts';
import { type Api, openEtcd, openRedis, type Server } from './testing/copy-servers.ts';
import { PATIENCE_MS, Site, STATES, type State } from './testing/copy-site.ts';
import * as tools from './testing/copy-tools.ts';
import { type Move, Refusal, type Trial } from './testing/copy-tools.ts';

// The tools load hundreds of tiny replicas. Regions of the usual size force a collection for each.
vi.spyOn(NODE_DEFAULTS, 'regionBytes', 'get').mockReturnValue(1024 * 1024);

const OK = null;
const NO_QUORUM = /no leader|NO_LEADER|CLUSTERDOWN|no (reply|result) within/;
const AWAITING = /awaiting a restore|RESTORING|is being restored/;
const FILLING = /is being filled|first copy into this cluster is unfinished/;
const EMPTIED = /(is|was) emptied/;
const SEALED = /is sealed/;
const SET_BACK = /was set back|has gone back to an earlier state|_DIVERGED/;
const FULL = /quota is used up|QUOTA_EXCEEDED/;
const READ_ONLY = /READ_ONLY/;
const OTHER = /has the data of another source/;
const ALIVE = /still answers, so/;
const CLOSED = /does not take writes/;
const NO_COPY = /has no whole copy/;
const BEHIND = / behind/;
const FOLLOWS = /follows (a source|Redis or another cluster)/;
const LOADING = /LOADING|is loading/;

type Cell = RegExp | typeof OK;
type Side = 'source' | 'target';

/**
 * alone       the source has keys, and a backup, an archive and an export of them. The target is empty
 * standby     the target has followed the source, which has taken further writes since
 * promoted    the source is a promoted standby, and the target is the old site, with writes of its own
 */
type Setting = 'alone' | 'standby' | 'promoted';

interface Row {
  readonly tool: string;
  readonly setting: Setting;
  readonly run: (trial: Trial, heldByTarget: readonly string[]) => Promise<void>;
  /** After a success, the next row needs new clusters. */
  readonly changesSites: boolean;
  /** In the order of STATES. */
  readonly cells: readonly Cell[];
}

const reads = (tool: string, run: Row['run'], ...cells: Cell[]): Row => {
  return { tool, setting: 'alone', run, changesSites: false, cells };
};
const writes = (tool: string, setting: Setting, run: Row['run'], ...cells: Cell[]): Row => {
  return { tool, setting, run, changesSites: true, cells };
};

async function promoteAlone(trial: Trial): Promise<void> {
  await trial.source.stop();
  await tools.promote(trial);
}

// biome-ignore format: a table
const TABLE: Record<Side, readonly Row[]> = {
  //                                                              starting  no quorum  awaiting  being filled  sealed     emptied    set back  full
  source: [
    reads('backup create', tools.createBackup,                    OK,       NO_QUORUM, AWAITING, FILLING,      OK,        EMPTIED,   SET_BACK, OK),
    reads('backup follow', tools.archive,                         OK,       NO_QUORUM, AWAITING, FILLING,      OK,        EMPTIED,   SET_BACK, OK),
    reads('export as lines', tools.exportLines,                   OK,       NO_QUORUM, AWAITING, FILLING,      OK,        EMPTIED,   OK,       OK),
    reads('export as RDB', tools.exportRdb,                       OK,       NO_QUORUM, AWAITING, FILLING,      OK,        EMPTIED,   OK,       OK),
    reads('etcd snapshot', tools.saveEtcd,                        OK,       NO_QUORUM, AWAITING, FILLING,      OK,        EMPTIED,   OK,       OK),
    reads('new standby', tools.follow,                            OK,       NO_QUORUM, AWAITING, FILLING,      OK,        EMPTIED,   OK,       OK),
    reads('recover', tools.recoverDirectory,                      OK,       OK,        AWAITING, FILLING,      OK,        EMPTIED,   OK,       OK),
    writes('promote', 'standby', (it) => tools.promote(it),       ALIVE,    OK,        OTHER,    FILLING,      ALIVE,     EMPTIED,   SET_BACK, ALIVE),
    writes('standby follow', 'standby', tools.follow,             OK,       NO_QUORUM, OTHER,    FILLING,      OK,        EMPTIED,   SET_BACK, OK),
    writes('switch-over', 'standby', tools.switchOver,            OK,       NO_QUORUM, AWAITING, FILLING,      SEALED,    EMPTIED,   SET_BACK, OK),
    writes('go-back', 'promoted', tools.goBack,                   OK,       NO_QUORUM, AWAITING, CLOSED,       CLOSED,    CLOSED,    CLOSED,   OK),
  ],
  target: [
    writes('restore --prefix', 'alone', tools.restorePrefix,      OK,       NO_QUORUM, AWAITING, READ_ONLY,    READ_ONLY, READ_ONLY, OK,       FULL),
    writes('restore --etcd', 'alone', tools.restoreEtcd,          OK,       NO_QUORUM, AWAITING, READ_ONLY,    READ_ONLY, READ_ONLY, OK,       FULL),
    writes('import', 'alone', tools.importLines,                  OK,       NO_QUORUM, AWAITING, READ_ONLY,    READ_ONLY, READ_ONLY, OK,       FULL),
    writes('restore', 'alone', tools.restoreAll,                  OK,       NO_QUORUM, OK,       READ_ONLY,    READ_ONLY, READ_ONLY, OK,       FULL),
    writes('new standby', 'alone', tools.follow,                  OK,       NO_QUORUM, AWAITING, OK,           SEALED,    OK,        OK,       FULL),
    writes('standby follow', 'standby', tools.follow,             OK,       NO_QUORUM, AWAITING, OK,           SEALED,    OK,        OK,       FULL),
    writes('switch-over', 'standby', tools.switchOver,            OK,       NO_QUORUM, AWAITING, OK,           SEALED,    OK,        OK,       BEHIND),
    writes('promote', 'standby', promoteAlone,                    OK,       NO_QUORUM, AWAITING, NO_COPY,      SEALED,    NO_COPY,   OK,       OK),
    writes('go-back', 'promoted', tools.goBack,                   OK,       NO_QUORUM, AWAITING, OK,           OK,        OK,        OK,       OK),
  ],
};

/** A tool whose source is Redis, etcd or a file of theirs. */
interface Import {
  readonly tool: string;
  readonly api: Api;
  readonly run: (move: Move) => Promise<void>;
  /** For the target, in the order of STATES. */
  readonly cells: readonly Cell[];
}

const from = (api: Api, tool: string, run: Import['run'], ...cells: Cell[]): Import => {
  return { tool: `${tool} from ${api}`, api, run, cells };
};

// biome-ignore format: a table
const IMPORTS: readonly Import[] = [
  //                                                   starting  no quorum  awaiting  being filled  sealed     emptied    set back  full
  from('redis', 'copy', tools.copyServer,              OK,       NO_QUORUM, AWAITING, READ_ONLY,    READ_ONLY, READ_ONLY, OK,       FULL),
  from('redis', 'append-only file', tools.importAof,   OK,       NO_QUORUM, AWAITING, FOLLOWS,      SEALED,    FOLLOWS,   OK,       FULL),
  from('etcd', 'copy', tools.copyServer,               OK,       NO_QUORUM, AWAITING, FOLLOWS,      SEALED,    FOLLOWS,   OK,       FULL),
  from('etcd', 'snapshot file', tools.importEtcdFile,  OK,       NO_QUORUM, AWAITING, FOLLOWS,      SEALED,    FOLLOWS,   OK,       FULL),
  from('redis', 'follow', tools.followServer,          OK,       NO_QUORUM, AWAITING, OK,           SEALED,    OK,        OK,       FULL),
  from('etcd', 'follow', tools.followServer,           OK,       NO_QUORUM, AWAITING, FOLLOWS,      SEALED,    OK,        OK,       FULL),
  from('redis', 'cut-over', tools.cutOver,             OK,       NO_QUORUM, AWAITING, OK,           SEALED,    OK,        OK,       BEHIND),
  from('etcd', 'cut-over', tools.cutOver,              OK,       NO_QUORUM, AWAITING, FOLLOWS,      SEALED,    OK,        OK,       BEHIND),
];

/** A tool gives these refusals only after its timeout, so it gets a short one. */
const timeoutOf = (cell: Cell): number =>
  cell === NO_QUORUM || cell === BEHIND || cell === LOADING ? 500 : PATIENCE_MS;

interface Column {
  readonly groups: number;
  readonly side: Side;
  readonly state: State;
}

interface Scene extends Record<Side, Site> {
  readonly setting: Setting;
}

const trialOf = ({ source, target }: Record<Side, Site>, timeoutMs = PATIENCE_MS): Trial => ({
  source,
  target,
  keys: source.keys,
  timeoutMs,
});

/** Each site's volume is copied before the writes `late`. */
async function prepare({ source, target, setting }: Scene, side: Side, state: State) {
  const pair = setting === 'promoted' ? { source: target, target: source } : { source, target };
  await pair.source.write('early');
  if (state === 'set back') {
    if (setting !== 'alone') await tools.follow(trialOf(pair));
    for (const site of [source, target]) site.copyVolume();
  }
  await pair.source.write('late');
  if (setting === 'alone') {
    await tools.createBackup(trialOf(pair));
    await (side === 'source' ? tools.archive : tools.exportLines)(trialOf(pair));
    return;
  }
  await tools.follow(trialOf(pair));
  await pair.source.write('last');
  if (setting === 'promoted') await tools.promote(trialOf(pair), true);
}

/** Opens two sites in a setting, and puts one of them into the state. */
async function sceneOf(setting: Setting, column: Column, sites: Site[]): Promise<Scene> {
  const { side, state, groups } = column;
  for (const own of ['source', 'target']) {
    sites.push(await Site.open(groups, own === side && state === 'without a quorum' ? 2 : 1));
  }
  const scene = { setting, source: sites.at(-2)!, target: sites.at(-1)! };
  await prepare(scene, side, state);
  await STATES[state](scene[side]);
  // The site that the other one has followed gives out the same indexes and revisions again.
  const isFollowed = setting === (side === 'source' ? 'standby' : 'promoted');
  if (state === 'set back' && isFollowed) {
    for (const name of ['fork1', 'fork2', 'fork3']) await scene[side].write(name);
  }
  return scene;
}

const cellOf = ({ cells }: Row | Import, state: State) =>
  cells[Object.keys(STATES).indexOf(state)] as Cell;

interface Attempt {
  readonly tool: string;
  readonly cell: Cell;
  readonly target: Site;
  /** This site restarts just before the tool runs. */
  readonly starting: Site | null;
  run(heldByTarget: readonly string[]): Promise<void>;
}

/** Returns whether the tool has succeeded. */
async function check({ tool, cell, target, starting, run }: Attempt, expect: ExpectStatic) {
  const held = target.keys;
  await starting?.start();
  const refusal = await run(held).then(
    () => null,
    (error) => (error instanceof Refusal ? error.message : Promise.reject(error)),
  );
  expect.soft(refusal, tool).toEqual(cell === OK ? null : expect.stringMatching(cell));
  if (refusal === null) return true;
  await starting?.untilServing();
  expect.soft(target.keys, tool).toEqual(expect.arrayContaining(held));
  return false;
}

function checkRow(row: Row, { side, state }: Column, scene: Scene, expect: ExpectStatic) {
  const cell = cellOf(row, state);
  const trial = trialOf(scene, timeoutOf(cell));
  const starting = state === 'starting' ? scene[side] : null;
  const run = (held: readonly string[]) => row.run(trial, held);
  return check({ tool: row.tool, cell, target: scene.target, starting, run }, expect);
}

const columns = [1, 3].flatMap((groups) =>
  (['source', 'target'] as const).flatMap((side) =>
    (Object.keys(STATES) as State[]).map((state): Column => ({ groups, side, state })),
  ),
);

test.concurrent.for(columns)(
  'each tool is right or refuses if its $side is $state ($groups groups)',
  async (column, { expect, onTestFinished }) => {
    const sites: Site[] = [];
    const closeAll = async () => void (await Promise.all(sites.splice(0).map((it) => it.close())));
    onTestFinished(closeAll);
    let scene: Scene | null = null;
    for (const row of TABLE[column.side]) {
      if (scene?.setting !== row.setting) {
        await closeAll();
        scene = await sceneOf(row.setting, column, sites);
      }
      const hasSucceeded = await checkRow(row, column, scene!, expect);
      if ((hasSucceeded && row.changesSites) || scene!.source.members.length === 0) scene = null;
    }
  },
);

function moveOf(source: Server, target: Site, cell: Cell = OK): Move {
  return { source, target, keys: source.keys(), timeoutMs: timeoutOf(cell) };
}

/** A cut-over needs a target that has followed the source, which has taken further writes since. */
async function prepareImport({ run }: Import, source: Server, target: Site, state: State) {
  const follow = () => tools.followServer(moveOf(source, target));
  const write = () => source.write(`batch${source.keys().length}`);
  const hasFollowed = run === tools.cutOver;
  if (hasFollowed) await follow();
  if (state === 'set back') target.copyVolume();
  await write();
  if (state === 'set back') await (hasFollowed ? follow() : target.write('lost'));
  await STATES[state](target);
}

const recordsOf = ({ stores }: Site): string => JSON.stringify(stores.map(followRecordOf));

test.concurrent.for(columns.filter(({ side }) => side === 'target'))(
  'each import from Redis or etcd is right or refuses if its target is $state ($groups groups)',
  async ({ groups, state }, { expect, onTestFinished }) => {
    const servers = { redis: await openRedis(), etcd: await openEtcd() };
    let target: Site | null = null;
    onTestFinished(async () => {
      await Promise.all([servers.redis.close(), servers.etcd.close(), target?.close()]);
    });
    for (const server of Object.values(servers)) await server.write('early');
    let isUnchanged = false;
    for (const row of IMPORTS) {
      const [source, cell] = [servers[row.api], cellOf(row, state)];
      if (target === null || !isUnchanged || row.run === tools.cutOver) {
        await target?.close();
        target = await Site.open(groups, state === 'without a quorum' ? 2 : 1);
        await prepareImport(row, source, target, state);
      }
      const [move, records] = [moveOf(source, target, cell), recordsOf(target)];
      const starting = state === 'starting' ? target : null;
      const attempt = { tool: row.tool, cell, target, starting, run: () => row.run(move) };
      isUnchanged = !(await check(attempt, expect)) && recordsOf(target) === records;
    }
  },
);

const OUTAGES = [
  { state: 'a Redis that is loading', open: openRedis, cell: LOADING },
  { state: 'an etcd without a quorum', open: () => openEtcd(2), cell: NO_QUORUM },
];

test.concurrent.for([1, 3].flatMap((groups) => OUTAGES.map((it) => ({ ...it, groups }))))(
  'each live import refuses if its source is $state ($groups groups)',
  async ({ groups, open, cell }, { expect, onTestFinished }) => {
    const [source, empty, follower] = [
      await open(),
      await Site.open(groups),
      await Site.open(groups),
    ];
    onTestFinished(async () => {
      await Promise.all([source.close(), empty.close(), follower.close()]);
    });
    await source.write('early');
    await tools.followServer(moveOf(source, follower));
    await source.write('late');
    await source.stopServing();
    const attempts = [
      ['copy', tools.copyServer, empty],
      ['new follower', tools.followServer, empty],
      ['follow', tools.followServer, follower],
      ['cut-over', tools.cutOver, follower],
    ] as const;
    for (const [tool, use, target] of attempts) {
      const run = () => use(moveOf(source, target, cell));
      await check({ tool, cell, target, starting: null, run }, expect);
    }
  },
);
