/** Writes each of etcd's snapshot files on a thread of its own, which ends with the file. */
import { Worker } from 'node:worker_threads';
import type { Listing } from '../../core/etcd/file/listing.ts';
import type { FilePart } from '../../core/etcd/file/writer.ts';
import type { EtcdFileEvent, EtcdFilesPort, FileCaller } from '../../ports/etcd-files.ts';

interface Host {
  deliver(event: EtcdFileEvent): void;
  /** Adds the save to the audit trail. The first part waits for that. */
  record(caller: FileCaller): Promise<void>;
}

export class EtcdFileThreads implements EtcdFilesPort {
  readonly #host: Host;
  readonly #workers = new Map<number, Worker>();

  constructor(host: Host) {
    this.#host = host;
  }

  begin(file: number, listing: Listing, caller: FileCaller): void {
    this.#run(file, listing, caller).catch((error: Error) => this.#fail(file, error));
  }

  supply(file: number, values: Uint8Array): void {
    this.#workers.get(file)?.postMessage(values, [values.buffer as ArrayBuffer]);
  }

  close(file: number): void {
    void this.#workers.get(file)?.terminate();
    this.#workers.delete(file);
  }

  closeAll(): void {
    for (const file of this.#workers.keys()) this.close(file);
  }

  async #run(file: number, listing: Listing, caller: FileCaller): Promise<void> {
    const chunks = [...listing.versions.chunks, ...listing.leases.chunks];
    const worker = new Worker(new URL('./worker.ts', import.meta.url), {
      workerData: { listing, login: caller.login },
      transferList: chunks.map(({ buffer }) => buffer),
    });
    this.#workers.set(file, worker);
    worker.on('message', (part: FilePart) =>
      this.#host.deliver({ kind: 'etcd-file-part', file, ...part }),
    );
    worker.on('error', (error: Error) => this.#fail(file, error));
    // The record is input for the node, so it must wait until this turn has ended.
    await Promise.resolve();
    await this.#host.record(caller);
    this.supply(file, new Uint8Array(0));
  }

  #fail(file: number, { message }: Error): void {
    this.#host.deliver({ kind: 'etcd-file-failed', file, cause: message });
  }
}
