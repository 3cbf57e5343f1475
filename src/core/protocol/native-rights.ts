/** Logins and rights for a native client's frames, apart from a CALL (call.ts). */
import { type Denial, denialOfSteps } from '../access/check.ts';
import { ACCESS, RIGHT, type Rights } from '../access/rights.ts';
import type { Frame } from './frame.ts';
import type { Login } from './logins.ts';
import type { ProtocolOut } from './requests.ts';
import { commandRow, FIELD, FRAME_HEADER_BYTES, REQUEST } from './wire.ts';

/** Adds the row of a complete frame, or its refusal. */
export function pushChecked(login: Login, { frame, requests, call }: ProtocolOut): void {
  const { name, fields } = commandRow(frame.command)!;
  const denial = denialOfFrame(login.rights, frame, fields);
  const isAllowed = frame.command === REQUEST.PING || (denial === null && login.user !== null);
  if (isAllowed) requests.push(login.connection, frame);
  else {
    const { code } = call.gate.judge(login, denial, name.toLowerCase())!;
    requests.pushError(login.connection, frame, code);
  }
}

function denialOfFrame(rights: Rights, frame: Frame, fields: number): Denial | null {
  const { command, source, database, transaction, valueAt } = frame;
  if ((fields & FIELD.TRANSACTION) !== 0) {
    transaction.begin(source, valueAt, valueAt + frame.valueBytes);
    return denialOfSteps(rights, transaction, database);
  }
  if ((fields & FIELD.KEY) === 0) return null;
  const isRead = command === REQUEST.GET;
  if (!rights.has(isRead ? RIGHT.READ : RIGHT.WRITE)) return 'command';
  const isBlind = command === REQUEST.PUT || command === REQUEST.DEL;
  const access = isRead ? ACCESS.READ : isBlind ? ACCESS.WRITE : ACCESS.BOTH;
  return rights.allowsKey(access, database, source, frame.keyAt, frame.keyBytes) ? null : 'key';
}

/** A connection whose login has failed is nobody, so requests that it pipelined do not run. */
export function pushAuth(login: Login, out: ProtocolOut): void {
  const { frame, requests, call } = out;
  const { source, keyAt, keyBytes, valueAt, valueBytes } = frame;
  const name = source.subarray(keyAt, keyAt + keyBytes);
  const verdict = call.gate.logIn(login, name, source.subarray(valueAt, valueAt + valueBytes));
  if (verdict === 'wait') waitWithFrame(login, out);
  else if (verdict === null) {
    frame.valueBytes = 0;
    requests.push(login.connection, frame);
  } else {
    login.proof = 'ended';
    call.gate.users.resolve(login);
    requests.pushError(login.connection, frame, verdict);
  }
}

export function waitWithFrame(login: Login, { frame, call }: ProtocolOut): void {
  const end = frame.at + FRAME_HEADER_BYTES + frame.payloadBytes;
  call.gate.beginWait(login, new Uint8Array(frame.source.subarray(frame.at, end)));
}
