/**
 * The certificates in use. Their files are read again on request, and when their content changes.
 *
 * 1. Content is compared, not times or inodes: Kubernetes swaps a symbolic link.
 * 2. An invalid set never replaces a valid one. It is reported when it is found twice, because a
 *    certificate and its key are not written at the same instant.
 */
import { createHash } from 'node:crypto';
import { type Failure, failure } from '../../base/errors.ts';
import type { DaemonLog } from '../log/log.ts';
import { BadFile, type TlsFile } from './pem.ts';
import { checkedSet, type Holder, readFiles, type TlsFiles, type TlsSet } from './set.ts';

const LOOK_EVERY_MS = 2000;
const DAY_MS = 86_400_000;
/** The alert in deploy/prometheus has the same limit. */
const WARN_BELOW_DAYS = 14;

export interface CertificateSources {
  readonly files: TlsFiles;
  readonly holder: Holder;
  readonly log: DaemonLog;
}

export interface Lifetime {
  readonly certificate: 'node' | 'public' | 'authority';
  readonly path: string;
  readonly daysLeft: number;
}

export class Certificates {
  readonly #sources: CertificateSources;
  readonly #listeners: (() => void)[] = [];
  readonly #timer: NodeJS.Timeout;
  #set: TlsSet;
  #digest: string;
  #reading: Promise<void> | null = null;
  #failedLooks = 0;
  /** Why the files on disk are not in use; null: they are. */
  problem: string | null = null;
  reloads = 0;

  private constructor(sources: CertificateSources, files: TlsFiles<TlsFile>) {
    this.#sources = sources;
    this.#set = checkedSet(files, sources.holder, new Date());
    this.#digest = digestOf(files);
    this.#timer = setInterval(() => this.#reading ?? this.#read(false), LOOK_EVERY_MS).unref();
    this.#report('tls.loaded');
  }

  static async open(sources: CertificateSources): Promise<Certificates | Failure> {
    try {
      return new Certificates(sources, await readFiles(sources.files));
    } catch (error) {
      if (error instanceof BadFile) return failure('BAD_CERTIFICATE', error.message);
      throw error;
    }
  }

  get set(): TlsSet {
    return this.#set;
  }

  get warnings(): string[] {
    const ending = this.lifetimes()
      .filter(({ daysLeft }) => daysLeft < WARN_BELOW_DAYS)
      .map(({ path, daysLeft }) => {
        const when = daysLeft < 0 ? 'has expired' : `expires in ${daysLeft.toFixed(1)} days`;
        return `the certificate from ${path} ${when}; replace it`;
      });
    const kept = this.problem === null ? [] : [`the old certificates stay in use: ${this.problem}`];
    return [...this.#set.warnings, ...ending, ...kept];
  }

  /** A chain lasts as long as its first certificate to expire. */
  lifetimes(): Lifetime[] {
    const { node, public: shown, authority } = this.#set;
    const own = authority === null ? null : { path: this.#sources.files.ca!, chain: [authority] };
    const all = [
      ['node', node],
      ['public', shown],
      ['authority', own],
    ] as const;
    return all.flatMap(([certificate, held]) => {
      if (held === null) return [];
      const end = Math.min(...held.chain.map(({ validToDate }) => +validToDate));
      return [{ certificate, path: held.path, daysLeft: (end - Date.now()) / DAY_MS }];
    });
  }

  /** `listener` runs after `set` has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Reads the files now, and logs the result. */
  async reload(): Promise<void> {
    while (this.#reading !== null) await this.#reading;
    await this.#read(true);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#listeners.length = 0;
  }

  #read(isAsked: boolean): Promise<void> {
    this.#reading = readFiles(this.#sources.files)
      .then((files) => this.#adopt(files, isAsked))
      .catch((error: Error) => this.#failed(error.message, isAsked))
      .finally(() => {
        this.#reading = null;
      });
    return this.#reading;
  }

  #adopt(files: TlsFiles<TlsFile>, isAsked: boolean): void {
    const digest = digestOf(files);
    const set = digest === this.#digest ? null : this.#successor(files);
    this.problem = null;
    this.#failedLooks = 0;
    if (set === null) {
      if (isAsked) this.#report('tls.unchanged');
      return;
    }
    this.#set = set;
    this.#digest = digest;
    this.reloads++;
    this.#report('tls.reloaded');
    for (const listener of this.#listeners) listener();
  }

  #successor(files: TlsFiles<TlsFile>): TlsSet {
    const set = checkedSet(files, this.#sources.holder, new Date());
    const { cluster } = this.#set;
    if (cluster === null || set.cluster === cluster) return set;
    const named = set.cluster === null ? 'no cluster' : `the cluster ${set.cluster}`;
    throw new BadFile(set.node, `the certificate names ${named}, but this node is in ${cluster}`);
  }

  #failed(problem: string, isAsked: boolean): void {
    const isSettled = ++this.#failedLooks > 1;
    if (!isAsked && (!isSettled || this.problem !== null)) return;
    this.problem = problem;
    const line = { component: 'net', event: 'tls.reload-failed', code: 'BAD_CERTIFICATE' } as const;
    this.#sources.log.error(line, `BAD_CERTIFICATE: ${problem}. The old certificates stay in use`);
  }

  #report(event: string): void {
    const { log } = this.#sources;
    const { node, authorities } = this.#set;
    const { serialNumber: serial, validToDate } = node.chain[0]!;
    const expires = validToDate.toISOString();
    log.info(
      { component: 'net', event, serial, expires, authorities: authorities.length },
      `using the certificate in ${node.path}, valid until ${expires}`,
    );
    for (const text of this.warnings) log.warn({ component: 'net', event: 'node.warning' }, text);
  }
}

function digestOf({ node, public: shown, ca }: TlsFiles<TlsFile>): string {
  const hash = createHash('sha256');
  for (const file of [node.cert, node.key, shown?.cert, shown?.key, ca]) {
    hash.update(`${file?.bytes.length}:`).update(file?.bytes ?? '');
  }
  return hash.digest('hex');
}
