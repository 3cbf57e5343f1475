/** Logins and rights for a native client's frames, apart from a CALL (call.ts). */
import type { Named } from '../access/categories.ts';
import { type Denied, shownName } from '../access/check.ts';
import { ACCESS, type Rights } from '../access/rights.ts';
import { storeCommandNamed as named } from '../apply/table.ts';
import { LOCAL } from '../commands/row.ts';
import type { Frame } from './frame.ts';
import type { Login } from './logins.ts';
import type { ProtocolOut } from './requests.ts';
import { deniedStep } from './step-rights.ts';
import { commandRow, FIELD, FRAME_HEADER_BYTES, REQUEST } from './wire.ts';

/** The command that each request counts as. */
const COMMANDS: ReadonlyMap<number, Named> = new Map<number, Named>([
  [REQUEST.GET, named('get')],
  [REQUEST.PUT, named('set')],
  [REQUEST.DEL, named('del')],
  [REQUEST.COMPARE_AND_SWAP, named('set')],
  [REQUEST.INCREMENT, named('incrby')],
  [REQUEST.APPEND, named('append')],
  [REQUEST.METRICS, { name: 'info', flags: LOCAL, group: 'server' }],
]);

/** Adds the row of a complete frame, or its refusal. */
export function pushChecked(login: Login, { frame, requests, call }: ProtocolOut): void {
  const { name, fields } = commandRow(frame.command)!;
  const denied = deniedFrame(login.rights, frame, fields);
  const isAllowed = frame.command === REQUEST.PING || (denied === null && login.user !== null);
  if (isAllowed) requests.push(login.connection, frame);
  else {
    const { code } = call.accessControl.judge(login, denied, name.toLowerCase())!;
    requests.pushError(login.connection, frame, code);
  }
}

function deniedFrame(rights: Rights, frame: Frame, fields: number): Denied | null {
  const { command, source, database, transaction, keyAt, keyBytes, valueAt } = frame;
  if ((fields & FIELD.TRANSACTION) !== 0) {
    transaction.begin(source, valueAt, valueAt + frame.valueBytes);
    return deniedStep(rights, transaction, database);
  }
  const row = COMMANDS.get(command);
  if (row === undefined) return null;
  if (!rights.allows(row)) return { denial: 'command', command: row.name, name: null };
  if ((fields & FIELD.KEY) === 0) return null;
  const isBlind = command === REQUEST.PUT || command === REQUEST.DEL;
  const access = command === REQUEST.GET ? ACCESS.READ : isBlind ? ACCESS.WRITE : ACCESS.BOTH;
  if (rights.allowsKey(access, database, source, keyAt, keyBytes)) return null;
  return { denial: 'key', command: row.name, name: shownName(source, keyAt, keyBytes) };
}

/** A connection whose login has failed is nobody, so requests that it pipelined do not run. */
export function pushAuth(login: Login, out: ProtocolOut): void {
  const { frame, requests, call } = out;
  const { source, keyAt, keyBytes, valueAt, valueBytes } = frame;
  const name = source.subarray(keyAt, keyAt + keyBytes);
  const verdict = call.accessControl.logIn(
    login,
    name,
    source.subarray(valueAt, valueAt + valueBytes),
  );
  if (verdict === 'wait') waitWithFrame(login, out);
  else if (verdict === null) {
    frame.valueBytes = 0;
    requests.push(login.connection, frame);
  } else {
    login.proof = 'ended';
    call.accessControl.users.resolve(login);
    requests.pushError(login.connection, frame, verdict);
  }
}

export function waitWithFrame(login: Login, { frame, call }: ProtocolOut): void {
  const end = frame.at + FRAME_HEADER_BYTES + frame.payloadBytes;
  call.accessControl.beginWait(login, new Uint8Array(frame.source.subarray(frame.at, end)));
}
