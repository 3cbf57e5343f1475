/** Sends controls over HTTP to a test server that already runs, perhaps in a container. */
import { spawnSync } from 'node:child_process';
import { attempt } from '../base/attempt.ts';
import { type Failure, failure } from '../base/errors.ts';
import { fetchWhole } from '../client/http-request.ts';

const TIMEOUT_MS = 60_000;
const STORY_BYTES_MAX = 64 * 1024 * 1024;

const PRINT_ANSWER = `fetch(process.argv[1]).then(async (answer) =>
  console.log(JSON.stringify([answer.status, await answer.text()])))`;

const urlOf = (address: string, words: readonly string[]): string =>
  `http://${address}/test/${words.map(encodeURIComponent).join('/')}`;

export async function sendControl(
  address: string,
  words: readonly string[],
): Promise<string | Failure> {
  try {
    const options = { method: 'POST', agent: false, timeout: TIMEOUT_MS };
    const url = urlOf(address, words);
    const { status, body } = await fetchWhole({ ...options, url }, Number.POSITIVE_INFINITY);
    return resultOf(address, status, body);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return noServer(address, code ?? message);
  }
}

/** The library's `status()` and `story()` are synchronous, so a child process makes the request. */
export function readNow(address: string, name: string): string | Failure {
  const args = ['-e', PRINT_ANSWER, urlOf(address, [name])];
  const { status, stdout } = spawnSync(process.execPath, args, {
    env: { ...process.env, NODE_OPTIONS: '' },
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
    maxBuffer: STORY_BYTES_MAX,
  });
  if (status !== 0) return noServer(address, 'the request failed');
  return resultOf(address, ...(JSON.parse(stdout) as [number, string]));
}

function resultOf(address: string, status: number, body: string): string | Failure {
  if (status === 200) return body;
  const refusal: Failure | null = attempt(() => JSON.parse(body));
  const isRefusal = (status === 400 || status === 403) && refusal?.code !== undefined;
  return isRefusal ? refusal : noServer(address, `HTTP status ${status}`);
}

const noServer = (address: string, cause: string): Failure =>
  failure(
    'UNAVAILABLE',
    `no test server answers at ${address} (${cause}). Start \`kv test-server\` there, or unset APEX_TEST_SERVER`,
  );
