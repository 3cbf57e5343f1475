/**
 * A connection on which Redis treats the importer as its replica.
 *
 *   PSYNC history offset → CONTINUE → commands
 *                        → FULLRESYNC → snapshot → commands
 *
 * Redis drops a replica that reads too slowly. So the snapshot goes to a temporary file, and the
 * commands go to another one until the importer has caught up with them.
 */
import type { FileHandle } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { EXIT } from '../../base/exit.ts';
import { type Address, addressText } from '../../client/address.ts';
import { dial } from '../../client/resp-connection.ts';
import { reasonOf } from '../../client/socket-error.ts';
import { encodeCommands, textOf, type Word } from '../../core/protocol/resp/client.ts';
import type { Mark } from '../../core/switch-over/marks.ts';
import { TransferFailure } from '../failure.ts';
import { copyOf } from '../files/input-file.ts';
import { openScratchFile } from '../files/scratch-file.ts';
import { refusalOf } from './advice.ts';
import type { RedisOrigin } from './origin.ts';
import type { Source } from './source.ts';

/** A master sends a PING every 10 s, and gives up on a replica after this time. */
const SILENCE_MS_MAX = 60_000;
const LINE_BYTES_MAX = 4096;
const CHUNK_BYTES = 256 * 1024;
const NONE: Buffer = Buffer.alloc(0);
const LATER = /^(LOADING|NOMASTERLINK|BUSY|MASTERDOWN|CLUSTERDOWN|TRYAGAIN)|failing over/;
/** Valkey 9 sends expiring fields only to a replica of its version. Other servers refuse this. */
const OUR_VERSION = ['REPLCONF', 'version', '9.1.0'];

/** The link has ended. Another may go on where it stopped. */
export class LinkLost extends TransferFailure {
  constructor(address: Address, reason: string) {
    super(EXIT.UNAVAILABLE, `the link to Redis at ${addressText(address)} has ended: ${reason}.`);
  }
}

const OTHER_WAYS =
  'A replica needs the rights +psync +replconf +info, and hosted services often forbid that. ' +
  'Ask the provider to allow PSYNC. Or stop the writers, and then copy the keys with `kv import URL`, ' +
  "or import the provider's backup with `kv import dump.rdb`.";

const forbidden = (server: string, command: string, text: string): TransferFailure =>
  new TransferFailure(
    EXIT.NOT_AUTHORISED,
    `${server} refused ${command} (${text.trim()}). ${OTHER_WAYS}`,
  );

/** Finds the usual refusals of PSYNC without starting one. Returns null if it has found none. */
export async function psyncRefusalOf(source: Source): Promise<TransferFailure | null> {
  const [listed, bare, user] = await source.send([
    ['COMMAND', 'INFO', 'psync'],
    ['REPLCONF'],
    ['ACL', 'WHOAMI'],
  ]);
  const text = textOf(bare!) ?? '';
  if (text.startsWith('NOAUTH')) return refusalOf(source.name, 'PSYNC', text);
  if (listed!.items[0]?.items.length === 0)
    return forbidden(source.name, 'PSYNC', 'unknown command');
  if (/^NOPERM|unknown command/.test(text)) return forbidden(source.name, 'REPLCONF', text);
  if (user!.kind === '-') return null;
  const [verdict] = await source.send([['ACL', 'DRYRUN', user!.value!, 'PSYNC', '?', '-1']]);
  return verdict!.kind === '$' ? forbidden(source.name, 'PSYNC', textOf(verdict!)!) : null;
}

export class ReplicaLink {
  /** The replication id and the offset at which the link's commands start. */
  history = '';
  offset = 0;
  /** Whether Redis sends a snapshot before the commands. */
  isFull = false;
  readonly #address: Address;
  readonly #socket: Socket;
  readonly #pieces: AsyncIterator<Buffer>;
  #unread = NONE;
  #takesAcks = false;
  #isClosed = false;
  #spool: Spool | null = null;

  private constructor(address: Address, socket: Socket) {
    this.#address = address;
    this.#socket = socket;
    this.#pieces = socket[Symbol.asyncIterator]();
    // The socket's iterator reports errors, so this listener only keeps them from ending the process.
    socket.on('error', () => {});
  }

  /** Asks for the commands after `from`, or for a snapshot. */
  static async open(
    origin: RedisOrigin,
    address: Address,
    from: Mark | null,
  ): Promise<ReplicaLink> {
    const login = await origin.using(address, async (source) => source.login);
    const link = new ReplicaLink(address, dial(address, origin.access.tls));
    try {
      if (login !== null) await link.#demand(login);
      await link.#demand(['REPLCONF', 'capa', 'eof', 'capa', 'psync2']);
      await link.#call(OUR_VERSION);
      const place = from === null ? ['?', '-1'] : [from.history, `${from.offset + 1}`];
      const [word, history, offset] = (await link.#demand(['PSYNC', ...place])).split(' ');
      link.isFull = word === '+FULLRESYNC';
      if (!link.isFull && (word !== '+CONTINUE' || from === null)) {
        throw forbidden(`Redis at ${addressText(address)}`, 'PSYNC', word!);
      }
      link.history = history ?? from!.history;
      link.offset = link.isFull ? Number(offset) : from!.offset;
      link.#takesAcks = !link.isFull;
      return link;
    } catch (error) {
      link.close();
      throw error;
    }
  }

  /**
   * Receives the snapshot into a file, which the caller closes. `received` gets the bytes so far,
   * and the total or 0 if that is unknown.
   */
  async snapshot(received: (bytes: number, total: number) => void): Promise<FileHandle> {
    const file = await copyOf(this.#snapshotPieces(received));
    this.#spool = new Spool(await openScratchFile(), () => this.#next());
    if (this.#isClosed) this.#spool.close();
    this.#takesAcks = true;
    this.acknowledge(0);
    return file;
  }

  /** Yields the bytes of the replication stream. It ends only by throwing. */
  async *commands(): AsyncGenerator<Buffer> {
    if (this.#spool !== null) yield* this.#spool.pieces();
    for (;;) yield await this.#next();
  }

  /** Tells Redis how much is stored, and that the link is alive. */
  acknowledge(offset: number): void {
    if (this.#takesAcks) this.#write(['REPLCONF', 'ACK', `${offset}`]);
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.destroy();
    this.#spool?.close();
  }

  /** Yields the snapshot's bytes. Redis first sends their length, or else a delimiter that also ends them. */
  async *#snapshotPieces(received: (bytes: number, total: number) => void): AsyncGenerator<Buffer> {
    const head = await this.#line();
    const mark = head.startsWith('$EOF:') ? Buffer.from(head.slice(5)) : null;
    const total = mark === null ? Number(/^\$(\d+)$/.exec(head)?.[1]) : 0;
    if (Number.isNaN(total)) throw new LinkLost(this.#address, `it sent no snapshot (${head})`);
    let tail = NONE;
    for (let bytes = 0; mark === null ? bytes < total : !tail.equals(mark);) {
      let piece = await this.#next();
      if (mark !== null) {
        tail = Buffer.concat([tail, piece.subarray(-mark.length)]).subarray(-mark.length);
      } else {
        [piece, this.#unread] = [piece.subarray(0, total - bytes), piece.subarray(total - bytes)];
      }
      bytes += piece.length;
      received(bytes, total);
      yield piece;
    }
  }

  async #demand(words: readonly Word[]): Promise<string> {
    const line = await this.#call(words);
    if (!line.startsWith('-')) return line;
    const [server, command, text] = [addressText(this.#address), `${words[0]}`, line.slice(1)];
    if (LATER.test(text)) throw new LinkLost(this.#address, text);
    throw (command === 'AUTH' ? refusalOf : forbidden)(`Redis at ${server}`, command, text);
  }

  #call(words: readonly Word[]): Promise<string> {
    this.#write(words);
    return this.#line();
  }

  #write(words: readonly Word[]): void {
    if (this.#socket.writable) this.#socket.write(encodeCommands([words]));
  }

  /** Redis sends empty lines while it prepares a snapshot. */
  async #line(): Promise<string> {
    for (let text = ''; text.length < LINE_BYTES_MAX;) {
      const piece = await this.#next();
      const end = piece.indexOf('\n') + 1 || piece.length;
      this.#unread = piece.subarray(end);
      text = (text + piece.toString('latin1', 0, end)).trimStart();
      if (text.endsWith('\n')) return text.trimEnd();
    }
    throw new LinkLost(this.#address, "it does not speak Redis' protocol");
  }

  async #next(): Promise<Buffer> {
    const unread = this.#unread;
    this.#unread = NONE;
    if (unread.length > 0) return unread;
    const silence = () => this.#socket.destroy(new Error(`silent for ${SILENCE_MS_MAX / 1000} s`));
    const timer = setTimeout(silence, SILENCE_MS_MAX);
    const next = await this.#pieces
      .next()
      .catch((error) => Promise.reject(new LinkLost(this.#address, reasonOf(error))))
      .finally(() => clearTimeout(timer));
    if (next.done === true) throw new LinkLost(this.#address, 'it closed the connection');
    return next.value;
  }
}

/** Keeps what arrives in a file, until its reader has caught up. */
class Spool {
  readonly #file: FileHandle;
  readonly #writing: Promise<void>;
  #bytes = 0;
  #isWanted = true;
  #failure: unknown = null;

  constructor(file: FileHandle, next: () => Promise<Buffer>) {
    this.#file = file;
    this.#writing = this.#write(next).catch((error) => {
      this.#failure = error;
    });
  }

  async *pieces(): AsyncGenerator<Buffer> {
    for (let at = 0; at < this.#bytes || this.#isWanted;) {
      if (at === this.#bytes) {
        this.#isWanted = false;
        await this.#writing;
        continue;
      }
      const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, this.#bytes - at));
      const { bytesRead } = await this.#file.read(buffer, 0, buffer.length, at);
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
    this.close();
    if (this.#failure !== null) throw this.#failure;
  }

  close(): void {
    void this.#writing.then(() => this.#file.close());
  }

  async #write(next: () => Promise<Buffer>): Promise<void> {
    while (this.#isWanted) {
      const piece = await next();
      await this.#file.appendFile(piece);
      this.#bytes += piece.length;
    }
  }
}
