/**
 * The certificates in use. Their files are read again on request, and when their content changes.
 *
 * 1. Content is compared, not times or inodes: Kubernetes swaps a symbolic link.
 * 2. An invalid set never replaces a valid one. It is reported when it is found twice, because a
 *    certificate and its key are not written at the same instant.
 * 3. A bad file keeps out only what depends on it. So a removed authority goes at once, even if
 *    the public certificate has expired.
 */
import { type Failure, failure } from '../../base/errors.ts';
import type { DaemonLog } from '../log/log.ts';
import { BadFile, type TlsFile } from './pem.ts';
import {
  checkedSet,
  type Holder,
  isSamePart,
  type Part,
  readFiles,
  type TlsFiles,
  type TlsSet,
} from './set.ts';

const LOOK_EVERY_MS = 2000;
const DAY_MS = 86_400_000;
/** The alert in deploy/prometheus has the same limit. */
const WARN_BELOW_DAYS = 14;
/** Which parts to take from the disk, in the order to try them. The authorities matter most. */
const CHOICES: readonly (readonly Part[])[] = [
  ['node', 'public', 'ca'],
  ['node', 'ca'],
  ['public', 'ca'],
  ['ca'],
  ['node', 'public'],
  ['node'],
  ['public'],
];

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
  #reading: Promise<void> | null = null;
  #failedLooks = 0;
  /** Why a file on disk is not in use; null: all are. */
  problem: string | null = null;
  reloads = 0;

  private constructor(sources: CertificateSources, files: TlsFiles<TlsFile>) {
    this.#sources = sources;
    this.#set = checkedSet(files, sources.holder, new Date());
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

  lifetimes(): Lifetime[] {
    const { node, public: shown, authority, ends } = this.#set;
    const all = [
      ['node', node.path, ends.node],
      ['public', shown?.path, ends.public],
      ['authority', this.#sources.files.ca, authority && +authority.validToDate],
    ] as const;
    return all.flatMap(([certificate, path, end]) =>
      end === null ? [] : [{ certificate, path: path!, daysLeft: (end - Date.now()) / DAY_MS }],
    );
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
    const problems = new Set<string>();
    const keepOld = ({ message }: Error): TlsFiles<TlsFile> => {
      problems.add(message);
      return this.#set.files;
    };
    this.#reading = readFiles(this.#sources.files, keepOld)
      .then((files) => this.#adopt(files, problems, isAsked))
      .catch((error: Error) => this.#failed(error.message, isAsked))
      .finally(() => {
        this.#reading = null;
      });
    return this.#reading;
  }

  #adopt(files: TlsFiles<TlsFile>, problems: Set<string>, isAsked: boolean): void {
    const set = this.#bestSet(files, problems);
    const [problem] = problems;
    if (problem !== undefined) this.#failed(problem, isAsked);
    else {
      this.problem = null;
      this.#failedLooks = 0;
    }
    if (set === this.#set) {
      if (isAsked && problem === undefined) this.#report('tls.unchanged');
      return;
    }
    this.#set = set;
    this.reloads++;
    this.#report('tls.reloaded');
    for (const listener of this.#listeners) listener();
  }

  /** Rule 3. It adds to `problems` why it has not taken all files. */
  #bestSet(files: TlsFiles<TlsFile>, problems: Set<string>): TlsSet {
    const old = this.#set.files;
    for (const parts of CHOICES) {
      if (parts.every((part) => isSamePart(part, files, old))) continue;
      const taken = Object.fromEntries(parts.map((part) => [part, files[part]]));
      try {
        return this.#successor({ ...old, ...taken });
      } catch (error) {
        problems.add((error as Error).message);
      }
    }
    return this.#set;
  }

  #successor(files: TlsFiles<TlsFile>): TlsSet {
    const set = checkedSet(files, this.#sources.holder, new Date(), this.#set);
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
    this.#sources.log.error(
      line,
      `BAD_CERTIFICATE: ${problem}. The old certificates stay in use in its place`,
    );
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
