/** Where backups are kept: a folder or a bucket, and perhaps one file in it. */

import { statSync } from 'node:fs';
import { basename, dirname, extname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt } from '../../base/attempt.ts';
import { type KeyFlags, type Keys, keysOf } from '../encryption/keys.ts';
import { BackupError } from '../failure.ts';
import type { CredentialSource } from './credential-source.ts';
import { Folder } from './folder.ts';

export const EXTENSION = '.apexkv';

export interface PlaceFile {
  readonly name: string;
  readonly bytes: number;
  /** By the clock of a bucket. It dates a file that cannot be read. */
  readonly storedAt?: number | undefined;
}

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/**
 * Its methods throw PLACE_FAILED, BAD_PLACE or CREDENTIALS_EXPIRED, and `read` also BACKUP_COLD.
 * They move bytes unchanged: the writers and readers of files use the keys.
 */
export interface Place extends Keys {
  /** How messages name a file, or with '' the place. */
  pathOf(name: string): string;
  /** All files whose names start with `prefix`, in no order. */
  list(prefix: string): Promise<PlaceFile[]>;
  /** Bytes [from, to), or fewer at the end of the file. Null: there is no such file. */
  read(name: string, from: number, to: number): Promise<Buffer | null>;
  /** It returns once the place has shown the file, whole and durable. It replaces one of the same name. */
  write(name: string, chunks: Chunks): Promise<void>;
  /** It returns once the place has shown that there is no such file. */
  remove(name: string): Promise<void>;
}

export interface Location {
  readonly place: Place;
  /** Null: the whole place. */
  readonly file: string | null;
}

export interface PlaceFlags extends KeyFlags {
  readonly s3Endpoint?: string;
  readonly s3Region?: string;
  readonly s3Credentials?: CredentialSource;
  readonly s3Ca?: string;
  readonly s3VirtualHosts?: true;
}

/** The pauses between the listings of `demandListed`. */
const LISTED_WITHIN_MS = [100, 400, 1500, 3000, 5000];

/**
 * Throws unless the place lists a written file, with this size if one is given. A store may serve a
 * file long before it lists it, and a restore chooses among the listed files.
 */
export async function demandListed(place: Place, name: string, bytes?: number): Promise<void> {
  for (const pauseMs of [...LISTED_WITHIN_MS, 0]) {
    const listed = (await place.list(name)).find((it) => it.name === name);
    if (listed !== undefined && listed.bytes === (bytes ?? listed.bytes)) return;
    await sleep(pauseMs);
  }
  const cause = `the store has taken ${place.pathOf(name)}, but does not list it`;
  throw new BackupError('PLACE_FAILED', `${cause}, so a restore would not find it`);
}

export async function locate(text: string, flags: PlaceFlags): Promise<Location> {
  const keys = await keysOf(flags);
  const { place, file } = await locationOf(text, flags);
  return { place: Object.assign(place, keys), file };
}

async function locationOf(text: string, flags: PlaceFlags): Promise<Location> {
  const [, bucket, path = ''] = /^s3:\/\/([^/]+)\/?(.*)$/is.exec(text) ?? [];
  if (bucket !== undefined) {
    const { openBucket } = await import('./bucket.ts');
    const file = path.replace(/\.age$/, '').endsWith(EXTENSION) ? basename(path) : null;
    const prefix = path.slice(0, path.length - (file?.length ?? 0)).replace(/([^/])$/, '$1/');
    return { place: await openBucket({ bucket, prefix }, flags), file };
  }
  if (text === '' || /^[a-z][a-z0-9+.-]*:\/\//i.test(text)) {
    throw new BackupError('BAD_PLACE', 'a place is a file, a folder or s3://BUCKET/PREFIX');
  }
  if (isFolder(text)) return { place: new Folder(text), file: null };
  return { place: new Folder(dirname(text)), file: basename(text) };
}

/** A new name is a file's if it has an extension. */
function isFolder(path: string): boolean {
  return (
    attempt(() => statSync(path).isDirectory()) ?? (path.endsWith('/') || extname(path) === '')
  );
}
