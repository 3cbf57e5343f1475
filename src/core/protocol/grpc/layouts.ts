/** The table of messages, in the form in which the codecs read it. */
import { assert } from '../../../base/assert.ts';
import { bytesTag, intTag } from '../../etcd/protobuf.ts';
import { ENUMERATIONS, MESSAGES, type MessageName } from './messages.ts';

const SCALARS = ['int', 'uint32', 'id', 'uid', 'bool', 'bytes', 'string'] as const;

/** A Txn inside a Txn is two levels deeper. */
export const DEPTH_MAX = 100;

export interface Field {
  readonly name: string;
  readonly jsonName: string;
  /** JSON may also use this name. */
  readonly camelName: string;
  readonly number: number;
  readonly kind: (typeof SCALARS)[number] | 'enumeration' | 'message';
  readonly tag: number;
  readonly isRepeated: boolean;
  /** A member of the `oneof`. It is written even if it is zero. */
  readonly isChoice: boolean;
  readonly message: MessageName | null;
  readonly valueNames: readonly string[];
}

export interface Layout {
  readonly fields: readonly Field[];
  readonly byNumber: readonly (Field | undefined)[];
}

type Row = readonly [number, string, string?];

function fieldOf(name: string, [number, written, json]: Row): Field {
  const type = written.replace(/\[\]$|\?$/, '');
  const valueNames = (ENUMERATIONS as Record<string, readonly string[]>)[type] ?? [];
  const scalar = SCALARS.find((one) => one === type);
  const kind = scalar ?? (valueNames.length > 0 ? 'enumeration' : 'message');
  assert(kind !== 'message' || type in MESSAGES, 'internal', 'a field of an unknown type');
  return {
    name,
    jsonName: json ?? name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
    camelName: json ?? name,
    number,
    kind,
    tag: ['message', 'bytes', 'string'].includes(kind) ? bytesTag(number) : intTag(number),
    isRepeated: written.endsWith('[]'),
    isChoice: written.endsWith('?'),
    message: kind === 'message' ? (type as MessageName) : null,
    valueNames,
  };
}

const layouts = new Map<MessageName, Layout>();

export function layoutOf(name: MessageName): Layout {
  const known = layouts.get(name);
  if (known !== undefined) return known;
  const rows: Readonly<Record<string, Row>> = MESSAGES[name];
  const fields = Object.entries(rows).map(([key, row]) => fieldOf(key, row));
  const byNumber: Field[] = [];
  for (const field of fields) byNumber[field.number] = field;
  layouts.set(name, { fields, byNumber });
  return { fields, byNumber };
}
