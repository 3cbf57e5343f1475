/** A node's inputs as journal records, and back. One byte says which kind it is. */
import { unreachable } from '../../../base/assert.ts';
import type { NodeId } from '../../../base/units.ts';
import type { DiskCode, DiskCompletion, DiskFile } from '../../../core/disk.ts';
import type { AdminRequest, NodeEvent } from '../../../node/contract.ts';
import type { JournalReader, JournalWriter } from './bytes.ts';

const KINDS = [
  'connected',
  'received',
  'closed',
  'drained',
  'peer-frame',
  'peer-link',
  'gossip',
  'disk',
  'admin',
  'half-closed',
  'identified',
  'passwords',
  'reads-waiting',
  'reads-returned',
  'secured',
  'acts-for',
  'commit-wanted',
  'peer-gone',
  'etcd-file-part',
  'etcd-file-failed',
  'peer-refused',
  'unacknowledged',
  'peer-called',
  'peer-has-other-secret',
  'reads-confirmed',
] as const satisfies NodeEvent['kind'][];

const CODES = ['OK', 'EIO', 'ENOSPC', 'ENOENT'] as const satisfies DiskCode[];

export function writeEvent(writer: JournalWriter, event: NodeEvent): void {
  writer.u8(KINDS.indexOf(event.kind));
  switch (event.kind) {
    case 'connected':
      writer
        .number(event.connection)
        .text(event.address)
        .text(event.localAddress ?? '');
      break;
    case 'identified':
      writer.number(event.connection).text(event.user);
      break;
    case 'received':
      writer.number(event.connection).bytes(event.bytes);
      break;
    case 'secured':
    case 'closed':
    case 'half-closed':
    case 'drained':
      writer.number(event.connection);
      break;
    case 'peer-frame':
    case 'gossip':
      writer.bytes(event.bytes);
      break;
    case 'peer-link':
      writer.u32(event.peer).u8(Number(event.up));
      break;
    case 'peer-gone':
    case 'peer-called':
    case 'peer-has-other-secret':
    case 'peer-refused':
      writer.u32(event.peer);
      break;
    case 'disk':
      writeCompletion(writer, event.completion);
      break;
    case 'passwords':
      writer.number(event.connection).text(JSON.stringify(event.answer));
      break;
    case 'etcd-file-part':
      writer.text(JSON.stringify({ ...event, bytes: null })).bytes(event.bytes);
      break;
    case 'etcd-file-failed':
    case 'commit-wanted':
    case 'unacknowledged':
    case 'reads-waiting':
    case 'acts-for':
    case 'reads-returned':
    case 'reads-confirmed':
      writer.text(JSON.stringify(event));
      break;
    case 'admin':
      writer.text(JSON.stringify(event.request));
      break;
    default:
      unreachable(event);
  }
}

export function readEvent(reader: JournalReader): NodeEvent {
  const kind = KINDS[reader.u8()];
  if (kind === undefined) throw new RangeError('the journal holds an unknown input');
  switch (kind) {
    case 'connected':
      return {
        kind,
        connection: reader.number(),
        address: reader.text(),
        localAddress: reader.text(),
      };
    case 'identified':
      return { kind, connection: reader.number(), user: reader.text() };
    case 'received':
      return { kind, connection: reader.number(), bytes: reader.bytes() };
    case 'secured':
    case 'closed':
    case 'half-closed':
    case 'drained':
      return { kind, connection: reader.number() };
    case 'peer-frame':
    case 'gossip':
      return { kind, bytes: reader.bytes() };
    case 'peer-link':
      return { kind, peer: reader.u32() as NodeId, up: reader.u8() === 1 };
    case 'peer-gone':
    case 'peer-called':
    case 'peer-has-other-secret':
    case 'peer-refused':
      return { kind, peer: reader.u32() as NodeId };
    case 'disk':
      return { kind, completion: readCompletion(reader) };
    case 'passwords':
      return { kind, connection: reader.number(), answer: JSON.parse(reader.text()) };
    case 'etcd-file-part':
      return { ...JSON.parse(reader.text()), bytes: reader.bytes() };
    case 'etcd-file-failed':
    case 'commit-wanted':
    case 'unacknowledged':
    case 'reads-waiting':
    case 'acts-for':
    case 'reads-returned':
    case 'reads-confirmed':
      return JSON.parse(reader.text());
    case 'admin':
      return { kind, request: JSON.parse(reader.text()) as AdminRequest };
    default:
      return unreachable(kind);
  }
}

function writeCompletion(writer: JournalWriter, completion: DiskCompletion): void {
  const { ticket, code, bytes, files } = completion;
  writer.number(ticket).u8(CODES.indexOf(code)).bytes(bytes).u32(files.length);
  for (const file of files) writer.text(file.name).number(file.bytes);
}

function readCompletion(reader: JournalReader): DiskCompletion {
  const ticket = reader.number();
  const code = CODES[reader.u8()]!;
  const bytes = reader.bytes();
  const files: DiskFile[] = [];
  for (let left = reader.u32(); left > 0; left--) {
    files.push({ name: reader.text(), bytes: reader.number() });
  }
  return { ticket, code, bytes, files };
}
