import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { Command } from 'commander';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { EXIT } from '../base/exit.ts';
import type { Address } from '../client/address.ts';
import { httpGet, readinessIn, readMetric, readReadiness } from '../client/http.ts';
import { FEATURE_LEVEL_MAX } from '../core/capabilities.ts';
import { coloured, tableText } from '../terminal/output.ts';
import * as healthcheck from './healthcheck.ts';
import { withNodeFlags } from './options/http-nodes.ts';
import { newProgram, runProgram } from './program.ts';
import {
  levelNote,
  type NodeStatus,
  releasesNote,
  statusText,
  withoutSpareDefaults,
} from './status.ts';

const servers: http.Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections();
});

async function serve(listener: http.RequestListener): Promise<Address> {
  const server = http.createServer(listener);
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

const METRICS = `# HELP apex_raft_term Current term.
# TYPE apex_raft_term gauge
apex_raft_term 12
apex_raft_term_total 99
apex_raft_role{role="follower"} 0
apex_raft_role{group="0",role="leader"} 1
apex_store_bytes 1.5e+3
`;

describe('reading metrics', () => {
  test.each([
    ['apex_raft_term', null, 12],
    ['apex_store_bytes', null, 1500],
    ['apex_raft_role', 'role="leader"', 1],
    ['apex_raft_role', 'role="follower"', 0],
    ['apex_raft_role', 'role="candidate"', Number.NaN],
    ['apex_raft', null, Number.NaN],
  ])('%s %s', (name, label, value) => {
    expect(readMetric(METRICS, name, label)).toBe(value);
  });
});

test('readiness lists failed checks and warnings', () => {
  const body =
    '[+] serving: serving\n[-] leader: NO_LEADER: gone\n[!] no authentication\nnot ready\n';
  expect(readReadiness({ status: 503, body })).toEqual({
    isReady: false,
    notes: ['leader: NO_LEADER: gone', 'no authentication'],
  });
});

describe('asking', () => {
  test('a page comes with its status', async () => {
    const address = await serve((request, response) => {
      response.statusCode = 503;
      response.end(`this is ${request.url}`);
    });
    const page = await httpGet(address, '/readyz?verbose', 5000);
    expect(page).toEqual({ status: 503, body: 'this is /readyz?verbose' });
  });

  test('a request times out', async () => {
    const address = await serve(() => {});
    expect(await httpGet(address, '/', 50)).toBe('no answer within 50 ms');
  });

  test('a refused connection is reported', async () => {
    const address = await serve(() => {});
    await new Promise((resolve) => servers.splice(0)[0]!.close(resolve));
    expect(await httpGet(address, '/', 5000)).toMatch(/ECONNREFUSED/);
  });

  test('another server is not taken for a node that is not ready', async () => {
    const address = await serve((_, response) => {
      response.statusCode = 404;
      response.end();
    });
    expect(readinessIn(await httpGet(address, '/readyz?verbose', 5000))).toBe('HTTP status 404');
  });
});

const UP: NodeStatus = {
  address: '127.0.0.1:9001',
  node: 1,
  isGiven: true,
  state: 'ready',
  role: 'leader',
  term: 2,
  commitIndex: 10,
  appliedIndex: 9,
  keys: 3,
  bytes: 400,
  fill: 0.29,
  version: '0.7.0',
  featureLevel: FEATURE_LEVEL_MAX,
  notes: [],
};
const DOWN: NodeStatus = {
  address: '127.0.0.1:9002',
  node: null,
  isGiven: true,
  state: 'unreachable',
  role: null,
  term: null,
  commitIndex: null,
  appliedIndex: null,
  keys: null,
  bytes: null,
  fill: null,
  version: null,
  featureLevel: null,
  notes: ['connect ECONNREFUSED'],
};

test('a client port whose HTTP port is out of range is refused', async () => {
  let said = '';
  const write = vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    said += text;
    return true;
  });
  const program = newProgram([healthcheck]);
  const status = await runProgram(program, ['healthcheck', '127.0.0.1:64000']);
  write.mockRestore();
  expect(said).toContain('127.0.0.1:64000 is not a valid client port');
  expect(status).toBe(EXIT.USAGE);
});

test('only a cluster below the newest feature level gets advice', () => {
  expect(levelNote([{ ...UP, featureLevel: 8 }, DOWN])).toMatch(/is 8\..*set feature-level \d/);
  expect(levelNote([{ ...UP, featureLevel: 7 }])).toMatch(/is 7,.*upgrades.md#older-clusters/);
  expect([levelNote([UP, { ...UP, featureLevel: 8 }]), levelNote([DOWN])]).toEqual([null, null]);
});

test('a cluster that runs two releases gets a note, and a silent node does not count', () => {
  const older = { ...UP, address: '127.0.0.1:9003', version: '0.1.0' };
  expect(releasesNote([UP, DOWN, older])).toContain(
    '0.7.0 on 127.0.0.1:9001; 0.1.0 on 127.0.0.1:9003.',
  );
  expect(releasesNote([UP, DOWN, UP])).toBeNull();
});

test.each([
  [[], [UP]],
  [
    ['--nodes', 'kv1:7001,kv2:7001'],
    [UP, DOWN],
  ],
  [
    ['--http', 'kv1:9001,kv2:9001'],
    [UP, DOWN],
  ],
])(
  'a silent address that is no member counts only if the user has named it: %j',
  (words, shown) => {
    const command = withNodeFlags(new Command()).parse(words, { from: 'user' });
    expect(withoutSpareDefaults([UP, DOWN], command)).toEqual(shown);
  },
);

describe('printing', () => {
  test('a table has a header, and colours only on a terminal', () => {
    const lines = statusText([UP, DOWN], 'table', {}).split('\n');
    expect(lines[0]).toMatch(
      /^HTTP +STATE +ROLE +TERM +COMMIT +APPLIED +KEYS +BYTES +FILL +VERSION +NOTES$/,
    );
    expect(lines[1]).toMatch(/^127.0.0.1:9001 +ready +leader +2 +10 +9 +3 +400 +29 % +0\.7\.0 +-$/);
    expect(lines[2]).toMatch(/^127.0.0.1:9002 +unreachable( +-){8} +connect ECONNREFUSED$/);
  });

  test('raw is cells between tabs', () => {
    const expected = '127.0.0.1:9001\tready\tleader\t2\t10\t9\t3\t400\t-\n';
    expect(statusText([UP], 'raw', {})).toBe(expected);
  });

  test('text calls the checks vote and space, and JSON keeps their aliases', () => {
    const node = { ...UP, notes: ['seat: no vote', 'room: disk full'] };
    for (const form of ['table', 'raw'] as const) {
      expect(statusText([node], form, {})).toContain('vote: no vote; space: disk full');
    }
    expect(JSON.parse(statusText([node], 'json', {}))).toEqual([node]);
  });

  test('json is one array, jsonl one line per node', () => {
    expect(JSON.parse(statusText([UP, DOWN], 'json', {}))).toEqual([UP, DOWN]);
    expect(statusText([UP, DOWN], 'jsonl', {}).trimEnd().split('\n').length).toBe(2);
  });

  test('colours go to terminals, unless NO_COLOR says otherwise', () => {
    expect(coloured('ready', true, { isTTY: true }, {})).toBe('\x1b[32mready\x1b[0m');
    expect(coloured('ready', true, { isTTY: true }, { NO_COLOR: '1' })).toBe('ready');
    expect(coloured('ready', true, {}, {})).toBe('ready');
  });

  test('numbers are right-aligned', () => {
    const columns = ['a', 'n'].map((title, at) => ({ title, isNumber: at > 0, isGood: null }));
    expect(
      tableText(
        columns,
        [
          ['x', '5'],
          ['long', '123'],
        ],
        {},
      ),
    ).toBe('a       n\nx       5\nlong  123\n');
  });
});
