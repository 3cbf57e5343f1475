/**
 * PUT /api/v1/settings/NAME changes one setting for the dashboard. The body is the value as text.
 *
 * A page talks to the node that served it, and /api/v1/config works only at the leader. So this
 * route sends the caller's own CONFIG SET, which any node forwards.
 */
import { type ErrorCode, type Failure, failure } from '../../base/errors.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { plainText } from '../../core/setting-kinds.ts';
import { findSetting, parseSetting } from '../../core/setting-table.ts';
import { type Answer, json, LOGIN_ENDED, refusal } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import type { LocalConnectors } from '../http/connectors.ts';
import type { Route } from '../http/route.ts';
import type { BodyLimit } from '../http/transfer.ts';

export const BODY_LIMIT: BodyLimit = {
  bytesMax: 4096,
  code: 'BAD_SETTING',
  detail: 'the settings have at most 4 KiB',
};

const STATUS_OF: Partial<Record<ErrorCode, number>> = {
  BAD_SETTING: 400,
  FORBIDDEN: 403,
  UNCERTAIN: 504,
};

export const refusalOf = ({ code, detail }: Failure): Answer =>
  refusal(STATUS_OF[code] ?? 503, code, detail);

/** Sends commands that change the cluster, as the caller's user. Null: each was answered with OK. */
export async function sendChanges(
  connectors: LocalConnectors,
  caller: Caller,
  commands: readonly string[][],
  codeOfErr: ErrorCode = 'BAD_SETTING',
): Promise<Failure | null> {
  const connection = await connectors.of(caller).openResp();
  try {
    for (const words of commands) {
      const text = textOf(await connection.call(...words.map((word) => Buffer.from(word)))) ?? '';
      if (text === 'OK') continue;
      if (text.startsWith('ERR '))
        return failure(codeOfErr, text.replace(/^ERR (CONFIG SET failed .*?\) - )?/, ''));
      if (text.startsWith('NOPERM ')) return failure('FORBIDDEN', text.slice(7));
      return failure(text.startsWith('UNCERTAIN') ? 'UNCERTAIN' : 'UNAVAILABLE', text);
    }
    return null;
  } finally {
    connection.close();
  }
}

export const settingRoute = (connectors: LocalConnectors): Route => ({
  path: '/api/v1/settings/*',
  methods: ['PUT'],
  needs: 'keys',
  async answer({ rest, transfer }, caller) {
    const body = await transfer.readBody(BODY_LIMIT);
    if ('status' in body) return body;
    const setting = findSetting(rest);
    if (setting === null) return refusal(400, 'BAD_SETTING', 'there is no such setting');
    const { key, name, kind } = setting;
    const value = parseSetting(setting, body.toString().trim());
    if (value === null) return refusal(400, 'BAD_SETTING', `the value of ${name} is ${kind.help}`);
    if (!caller!.isValid()) return LOGIN_ENDED;
    const failed = await sendChanges(connectors, caller!, [
      ['CONFIG', 'SET', name, plainText(value)],
    ]);
    return failed === null ? json(200, { [key]: value }) : refusalOf(failed);
  },
});
