/** The most that leases, indexes, watches and tracking can ask for. The leader must keep its place. */
import net from 'node:net';
import type { Address } from '../../../src/client/address.ts';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { LEASE_KEYS_MAX, LEASE_NAME_BYTES_MAX } from '../../../src/core/features/leases/leases.ts';
import { INDEXES_MAX } from '../../../src/core/features/ranges/declared.ts';
import { QUERY_TERMS_MAX } from '../../../src/core/features/search/query/limits.ts';
import { encodeCommands, textOf } from '../../../src/core/protocol/resp/client.ts';
import { PREFIX_BYTES_MAX } from '../../../src/core/protocol/resp/watching.ts';
import { until } from '../harness/cluster.ts';
import { shared, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { flush, forShortKeys, scaled, valueOfSize } from './data.ts';
import { repeated, SILENCE_MS_MAX, succeed, type Words } from './exchange.ts';
import { longestWaitBeside } from './second-client.ts';
import { Target } from './target.ts';

const HOUR_MS = 3_600_000;
/** Ending a full lease counts 768 KiB, and a request may count 128 MiB. */
const FULL_LEASES_MAX = 170;

const share = (full: number): number => scaled(full, sized(0.1, 1));

const numbered = <Item>(length: number, make: (n: number) => Item): Item[] =>
  Array.from({ length }, (_, n) => make(n));

/** What a case works with. */
class Scene {
  readonly address: Address;
  readonly #target: Target;
  readonly #client: RespConnection;
  readonly #listeners: net.Socket[] = [];

  constructor(target: Target) {
    this.address = target.address;
    this.#target = target;
    this.#client = new RespConnection(target.address, { timeoutMs: SILENCE_MS_MAX });
  }

  async ask(...words: string[]): Promise<string> {
    return textOf(await this.#client.call(...words)) ?? '';
  }

  send(commands: readonly Words[]): Promise<void> {
    return succeed(this.address, [encodeCommands(commands)]);
  }

  store(prefix: string, count: number): Promise<void> {
    return forShortKeys(this.address, count, (names) => [
      ['MSET', ...names.flatMap((name) => [prefix + name, '1'])],
    ]);
  }

  until(what: string, isReached: () => Promise<boolean>): Promise<void> {
    return until(what, SILENCE_MS_MAX, isReached);
  }

  async step(what: string, action: () => Promise<void>): Promise<void> {
    const waitMs = await this.#target.watch(what, () => longestWaitBeside(this.address, action));
    console.log(`  ${what}: a second client waited at most ${waitMs.toFixed(0)} ms`);
  }

  /** Sends the commands in RESP3, and then only reads. Returns a wait for `times` of a text. */
  listen(commands: readonly Words[], ...texts: string[]) {
    const socket = net.connect(this.address).on('error', () => {});
    const seen = new Map(texts.map((text) => [text, { count: 0, tail: '' }]));
    this.#listeners.push(socket);
    socket.setEncoding('latin1').on('data', (piece: string) => {
      for (const [text, state] of seen) {
        const joined = state.tail + piece;
        for (let at = joined.indexOf(text); at >= 0; at = joined.indexOf(text, at + 1))
          state.count++;
        state.tail = joined.slice(1 - text.length);
      }
    });
    socket.write(encodeCommands([['HELLO', '3'], ...commands]));
    return (text: string, times: number): Promise<void> =>
      this.until(`${times} times ${text}`, async () => {
        demand(!socket.closed, 'a listener was closed');
        return seen.get(text)!.count >= times;
      });
  }

  close(): void {
    this.#client.close();
    for (const socket of this.#listeners) socket.destroy();
  }
}

/** Each has the most keys, with the longest names. */
async function storeLeases(scene: Scene, leases: readonly string[]): Promise<void> {
  for (const lease of leases) {
    const token = await scene.ask('LEASE', 'GRANT', lease, `${HOUR_MS}`);
    const keys = numbered(LEASE_KEYS_MAX, (n) =>
      `${lease}/${n}/`.padEnd(LEASE_NAME_BYTES_MAX / LEASE_KEYS_MAX, 'a'),
    );
    await scene.send([
      ['MSET', ...keys.flatMap((key) => [key, '1'])],
      ['LEASE', 'ATTACH', lease, token, `${keys.length}`, ...keys],
    ]);
  }
}

async function leases(scene: Scene): Promise<void> {
  const names = numbered(share(FULL_LEASES_MAX), (n) => `lease:${n}`);
  const together = (commands: Words[]): Words[] => [['MULTI'], ...commands, ['EXEC']];
  const endings: Record<string, Words[]> = {
    expiry: together(names.map((name) => ['PEXPIRE', name, '1'])),
    DEL: [['DEL', ...names]],
    MSET: [['MSET', ...names.flatMap((name) => [name, '1'])]],
    'a pipeline of SETs': names.map((name) => ['SET', name, '1']),
  };
  for (const [ending, commands] of Object.entries(endings)) {
    await flush(scene.address);
    await storeLeases(scene, names);
    if (ending === 'expiry') {
      await scene.step('LEASE INFO of full leases', () =>
        scene.send(names.map((name) => ['LEASE', 'INFO', name])),
      );
    }
    await scene.step(`${names.length} full leases end by ${ending}`, async () => {
      await scene.send(commands);
      // One key is the second client's.
      const left = 1 + (ending.includes('SET') ? names.length : 0);
      await scene.until(
        'their keys are gone',
        async () => `${left}` === (await scene.ask('DBSIZE')),
      );
    });
  }
}

const untilIndexed = (scene: Scene, prefix: string): Promise<void> =>
  scene.until('the index is complete', async () => {
    return !(await scene.ask('RANGE', prefix, 'LIMIT', '0')).startsWith('BUILDING');
  });

async function index(scene: Scene): Promise<void> {
  const count = share(500_000);
  await scene.store('k/', count);
  await scene.step(`an index of ${count} keys is built`, async () => {
    await scene.send([['INDEX', 'ADD', 'k/']]);
    await untilIndexed(scene, 'k/');
  });
  const page = ['RANGE', 'k/', 'LIMIT', '10000', 'WITHCOUNT'];
  await scene.step('a pipeline of the longest pages', () =>
    succeed(scene.address, repeated(page, share(100))),
  );
  await scene.step('they are read in the log', () =>
    scene.send([['MULTI'], ['SET', 'k/', '1'], ...Array(5).fill(page), ['EXEC']]),
  );
  await scene.step('SCAN and KEYS use the index', () =>
    scene.send(
      Array(20)
        .fill([
          ['SCAN', '0', 'MATCH', 'k/1*', 'COUNT', '100000'],
          ['KEYS', 'k/a*'],
        ])
        .flat(),
    ),
  );
  await scene.step('the index is removed', () => scene.send([['INDEX', 'REMOVE', 'k/']]));
}

async function search(scene: Scene): Promise<void> {
  const count = share(30_000);
  await scene.ask(...'FT.CREATE s SCHEMA t TEXT n NUMERIC'.split(' '));
  let number = 0;
  await forShortKeys(scene.address, count, (names) =>
    names.map((name) => ['HSET', name, 't', `red hat id${++number}`, 'n', `${-number}`]),
  );
  const queries = {
    'a prefix of as many words': ['id*'],
    'a phrase in each': ['"red hat" -@n:[-9 +inf] ~%%id1234%%'],
    'the longest query': [numbered(QUERY_TERMS_MAX, (n) => `id${n}`).join('|')],
    'all sorted and returned': ['*', 'SORTBY', 't', 'LIMIT', '0', `${count}`],
  };
  for (const [what, words] of Object.entries(queries)) {
    await scene.step(`a search of ${count} documents: ${what}`, () =>
      scene.send([['FT.SEARCH', 's', ...words, 'DIALECT', '2']]),
    );
  }
}

async function nestedIndexes(scene: Scene): Promise<void> {
  const prefixes = numbered(INDEXES_MAX, (n) => 'k'.repeat(n + 1));
  await scene.send(prefixes.map((prefix) => ['INDEX', 'ADD', prefix]));
  const longest = prefixes.at(-1)!;
  await untilIndexed(scene, longest);
  const count = share(2000);
  await scene.step(`one MSET of ${count} keys, each in ${INDEXES_MAX} indexes`, () =>
    scene.store(longest, count),
  );
  await scene.step('they expire', async () => {
    await forShortKeys(scene.address, count, (names) =>
      names.map((name) => ['PEXPIRE', longest + name, '1']),
    );
    await scene.until('they are gone', async () => (await scene.ask('DBSIZE')) === '1');
  });
  await scene.send(prefixes.map((prefix) => ['INDEX', 'REMOVE', prefix]));
}

const START = '\r\nstart\r\n';
const LAST = 'the-last-change';

/** Returns a wait until each watcher has had the value LAST. */
async function startWatchers(scene: Scene, connections: number, scopes: readonly Words[]) {
  const commands = scopes.map((scope, id) => ['CHANGES', 'WATCH', `${id}`, ...scope]);
  const waits = numbered(connections, () => scene.listen(commands, START, LAST));
  for (const wait of waits) await wait(START, scopes.length);
  return async (): Promise<void> => {
    for (const wait of waits) await wait(LAST, scopes.length);
  };
}

async function crowd(scene: Scene): Promise<void> {
  const scopes = Array(share(1000)).fill(['PREFIX', 'w/']);
  await scene.step(`${50 * scopes.length} watchers of one prefix`, async () => {
    const untilLast = await startWatchers(scene, 50, scopes);
    await scene.store('w/', 100);
    await scene.send([
      ['SET', 'w/large', valueOfSize(4096)],
      ['SET', 'w/', LAST],
    ]);
    await untilLast();
  });
}

async function nestedWatches(scene: Scene): Promise<void> {
  const longest = 'w'.repeat(PREFIX_BYTES_MAX);
  const scopes = numbered(share(longest.length), (n) => ['PREFIX', longest.slice(n)]);
  await scene.step(`${scopes.length} nested prefixes`, async () => {
    const untilLast = await startWatchers(scene, 1, scopes);
    await scene.store(longest, 200);
    await scene.store(`${longest.slice(1)}x`, 200);
    await scene.store('x'.repeat(longest.length), 5000);
    await scene.send([['SET', longest, LAST]]);
    await untilLast();
  });
}

async function oldCursors(scene: Scene): Promise<void> {
  const revision = await scene.ask('LEASE', 'GRANT', 'mark', `${HOUR_MS}`);
  const count = share(300_000);
  await scene.store('other/', count);
  const keys = numbered(200, (n) => `w/${n}`);
  await scene.send([['MSET', ...keys.flatMap((key) => [key, LAST])]]);
  const scopes = keys.map((key) => ['KEY', key, 'AFTER', revision]);
  await scene.step(`${scopes.length} watchers search ${count} changes`, async () => {
    await (await startWatchers(scene, 1, scopes))();
  });
}

async function tracking(scene: Scene): Promise<void> {
  const count = share(100_000);
  const keys = numbered(count, (n) => `t/${n.toString(36)}`);
  const modes: Words[][] = [
    ...Array(3).fill([
      ['CLIENT', 'TRACKING', 'ON'],
      ['MGET', LAST, ...keys],
    ]),
    ...Array(100).fill([['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 't']]),
  ];
  await scene.step(`${modes.length} clients track ${count} keys`, async () => {
    const waits = modes.map((mode) => scene.listen([...mode, ['PING']], 'PONG', LAST));
    for (const wait of waits) await wait('PONG', 1);
    await scene.store('t/', count);
    await scene.send([['SET', LAST, '1']]);
    for (const wait of waits) await wait(LAST, 1);
  });
}

async function notifications(scene: Scene): Promise<void> {
  await scene.send([['NOTIFICATIONS', 'SET', 'KEA']]);
  const count = share(40_000);
  await scene.step(`20 subscribers are notified of ${count} keys`, async () => {
    const waits = numbered(20, () => scene.listen([['PSUBSCRIBE', '__key*']], 'psubscribe', LAST));
    for (const wait of waits) await wait('psubscribe', 1);
    await scene.store('n/', count);
    await scene.send([['SET', LAST, '1']]);
    for (const wait of waits) await wait(LAST, 1);
  });
  await scene.send([['NOTIFICATIONS', 'SET', '']]);
}

const CASES: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  leases,
  index,
  search,
  'nested-indexes': nestedIndexes,
  crowd,
  'nested-watches': nestedWatches,
  'old-cursors': oldCursors,
  tracking,
  notifications,
};

const threeNodes = shared((fixture) => fixture.cluster());

for (const [name, run] of Object.entries(CASES)) {
  systemTest(`${name}: the leader keeps its place`, async (fixture) => {
    const target = await Target.find(await threeNodes(), 'leader');
    const scene = new Scene(target);
    fixture.defer(() => scene.close());
    await flush(target.address);
    await run(scene);
    await target.settle();
  });
}
