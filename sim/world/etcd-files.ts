/** Runs the real writer of etcd's snapshot files without a thread. */
import { DIGEST_BYTES } from '../../src/core/etcd/file/format.ts';
import { type Digest, type FileWriter, writeEtcdFile } from '../../src/core/etcd/file/writer.ts';
import type { EtcdFileEvent, EtcdFilesPort } from '../../src/ports/etcd-files.ts';

/** The simulator also runs in a browser, which has no synchronous SHA-256. */
const zeroDigest = (): Digest => ({ update() {}, digest: () => new Uint8Array(DIGEST_BYTES) });

export function simulatedEtcdFiles(
  deliver: (event: EtcdFileEvent) => void,
  newDigest = zeroDigest,
): EtcdFilesPort {
  const writers = new Map<number, FileWriter>();
  const supply = (file: number, values: Uint8Array): void =>
    deliver({ kind: 'etcd-file-part', file, ...writers.get(file)!.next(values).value });
  return {
    begin(file, listing) {
      writers.set(file, writeEtcdFile(listing, newDigest()));
      supply(file, new Uint8Array(0));
    },
    supply,
    close: (file) => void writers.delete(file),
  };
}
