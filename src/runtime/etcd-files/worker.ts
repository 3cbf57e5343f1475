/** The thread that writes one of etcd's snapshot files. It answers each message with the next part. */
import { createHash } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';
import type { Listing } from '../../core/etcd/file/listing.ts';
import { writeEtcdFile } from '../../core/etcd/file/writer.ts';
import type { FileCaller } from '../../ports/etcd-files.ts';

/** The default of etcd's `--bcrypt-cost`. */
const BCRYPT_COST = 10;

async function bcryptOf(password: string): Promise<string> {
  const { hashSync } = await import('bcryptjs');
  return hashSync(password, BCRYPT_COST);
}

const { listing, login } = workerData as { listing: Listing } & Pick<FileCaller, 'login'>;
const user = login && {
  name: login.name,
  hash: login.password === null ? '' : await bcryptOf(login.password),
};
const writer = writeEtcdFile(listing, createHash('sha256'), user);

parentPort!.on('message', (values: Uint8Array<ArrayBuffer>) => {
  const part = writer.next(values).value;
  // This thread rarely collects garbage, so it frees the values itself.
  values.buffer.transfer(0);
  parentPort!.postMessage(part, [part.bytes.buffer]);
});
