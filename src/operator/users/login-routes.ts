/** /api/v1/login for the dashboard, and /api/v1/peer/, where nodes share logins. */

import { type Fields, fieldsIn } from '../../base/json.ts';
import { RIGHT } from '../../core/access/categories.ts';
import { ACCESS, EVERY_DATABASE, type Grant } from '../../core/access/rights.ts';
import type { User } from '../../core/access/users.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { mayRun } from '../../core/protocol/resp/table.ts';
import type { DaemonLog } from '../../runtime/log/log.ts';
import { CHANGE_HEADER, denial } from '../http/access.ts';
import { type Answer, DONE, json, malformed, refusal } from '../http/answer.ts';
import { addressOf, type Callers } from '../http/callers.ts';
import { encodeKey } from '../http/key-text.ts';
import { isLogin, LOGINS_PATH, type Logins } from '../http/logins.ts';
import { CHECK_PATH, type Members } from '../http/members.ts';
import type { Exchange, Route } from '../http/route.ts';
import type { BodyLimit, Transfer } from '../http/transfer.ts';
import type { LoginReply, Me } from './types.ts';

const BODY_LIMIT: BodyLimit = {
  bytesMax: 4096,
  code: 'MALFORMED',
  detail: 'a login has at most 4 KiB',
};

interface Parts {
  readonly callers: Callers;
  readonly logins: Logins;
  readonly members: Members;
  readonly log: DaemonLog;
}

export function loginRoutes(parts: Parts): Route[] {
  const { logins, members } = parts;
  const login = (exchange: Exchange): Promise<Answer> => {
    const { method, headers } = exchange.request;
    if (method === 'GET') return whoIs(parts, exchange);
    if (headers[CHANGE_HEADER] === undefined) return Promise.resolve(NO_HEADER);
    return method === 'POST' ? logIn(parts, exchange) : logOut(parts, exchange);
  };
  const share = async ({ request, transfer, rest }: Exchange): Promise<Answer> => {
    const given = request.method === 'PUT' ? await objectIn(transfer) : null;
    if (isLogin(given)) logins.keep(rest, given);
    return json(200, logins.find(rest) ?? {});
  };
  const check = ({ request }: Exchange): Answer => json(200, members.checkSecret(request.headers));
  const methods = ['GET', 'POST', 'DELETE'];
  return [
    { path: '/api/v1/login', methods, needs: 'nothing', isShared: true, answer: login },
    {
      path: `${LOGINS_PATH}*`,
      methods: ['GET', 'PUT'],
      needs: 'peer',
      answer: share,
    },
    { path: CHECK_PATH, methods: ['GET'], needs: 'nothing', answer: check },
  ];
}

const NO_HEADER = refusal(403, 'HTTP_FORBIDDEN', `a change needs the header ${CHANGE_HEADER}`);

async function whoIs({ callers }: Parts, { request }: Exchange): Promise<Answer> {
  const caller = await callers.identify(request);
  if ('code' in caller) return denial(caller, request);
  return json(200, {
    ...describe(caller.user),
    proof: caller.proof,
    hasUsers: callers.hasUsers,
  } satisfies Me);
}

async function logIn({ callers, logins, log }: Parts, exchange: Exchange): Promise<Answer> {
  const { request, transfer } = exchange;
  const { user, password } = await objectIn(transfer);
  if (typeof user !== 'string' || typeof password !== 'string') {
    return malformed('send a JSON object of at most 4 KiB with user and password');
  }
  const caller = await callers.byPassword(request, user, Buffer.from(password));
  if ('code' in caller) return denial(caller, request);
  const address = addressOf(request);
  const line = { component: 'http', event: 'dashboard.login', user, address } as const;
  log.info(line, `${user} logged in to the dashboard from ${address}`);
  return json(200, { token: await logins.begin(caller.user) } satisfies LoginReply);
}

async function logOut({ callers, logins }: Parts, { request }: Exchange): Promise<Answer> {
  const caller = await callers.identify(request);
  if ('code' in caller) return denial(caller, request);
  if (caller.proof === 'token') await logins.end(caller.id);
  return DONE;
}

/** Empty if the body is anything else. */
async function objectIn(transfer: Transfer): Promise<Fields> {
  const body = await transfer.readBody(BODY_LIMIT);
  return ('status' in body ? null : fieldsIn(`${body}`)) ?? {};
}

/** A user who may run none of these can change no key in the dashboard. */
const CHANGING = ['set', 'del', 'hset', 'rpush', 'sadd', 'zadd', 'xadd', 'json.set', 'pexpire'];

function describe({ name, rights }: User): Omit<Me, 'proof' | 'hasUsers'> {
  const viewOf = ({ name: text, isPrefix, database }: Grant) => ({
    name: encodeKey(latin1Bytes(text)),
    isPrefix,
    db: database === EVERY_DATABASE ? null : database,
  });
  const grants = CHANGING.some((command) => mayRun(rights, command)) ? rights.keys : [];
  return {
    user: name,
    isAdmin: rights.has(RIGHT.ADMIN),
    readable: rights.readable.map(viewOf),
    writable: grants.filter(({ access }) => (access & ACCESS.WRITE) !== 0).map(viewOf),
    changesSettings: mayRun(rights, 'config|set'),
  };
}
