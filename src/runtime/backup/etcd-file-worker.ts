/** The thread that writes one of etcd's snapshot files. It answers each message with the next part. */
import { createHash } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';
import { writeEtcdFile } from '../../core/etcd/file/writer.ts';

const writer = writeEtcdFile(workerData, createHash('sha256'));

parentPort!.on('message', (values: Uint8Array<ArrayBuffer>) => {
  const part = writer.next(values).value;
  // This thread rarely collects garbage, so it frees the values itself.
  values.buffer.transfer(0);
  parentPort!.postMessage(part, [part.bytes.buffer]);
});
