/** The thread that writes one of etcd's snapshot files. It answers each message with the next part. */
import { createHash } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';
import { writeEtcdFile } from '../../core/etcd/file/writer.ts';

const writer = writeEtcdFile(workerData, createHash('sha256'));

parentPort!.on('message', (values: Uint8Array) => {
  const part = writer.next(values).value;
  parentPort!.postMessage(part, [part.bytes.buffer]);
});
