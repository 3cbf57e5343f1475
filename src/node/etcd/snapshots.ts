/**
 * Maintenance.Snapshot: streams this node's keys and leases as etcd's snapshot file (ADR 0066).
 *
 *   catch up → list → the port writes a part → send it → the client reads → fetch the next values
 *                               ▲──────────────────────────────────────────────────────┘
 *
 * 1. Listing and fetching run in slices, like large ranges. The port sorts, builds pages and hashes.
 * 2. One part is under way at a time, and the next is fetched only while the client reads.
 * 3. Few saves run at once. A new one takes the place of one whose client has long stopped reading.
 * 4. A save waits for the leader, like a linearizable read. A node that is cut off may be behind, and one
 *    that has restarted has applied only its own snapshot. The file has no field that could say so.
 * 5. Unless everybody may read all keys, the file has logins turned on, and the saver as its only user.
 *    If this node does not know the saver's password, it refuses the token, and the client logs in again.
 */
import { ACCESS } from '../../core/access/rights.ts';
import type { User } from '../../core/access/users.ts';
import type { Job } from '../../core/budget/job.ts';
import { ETCD_ERROR, type EtcdError, GRPC } from '../../core/etcd/errors.ts';
import type { FilePart } from '../../core/etcd/file/writer.ts';
import { FrozenKeys } from '../../core/features/etcd/public.ts';
import { type Call, OK, unimplemented } from '../../core/protocol/grpc/call.ts';
import type { EtcdFileEvent, EtcdFilesPort, FileCaller } from '../../ports/etcd-files.ts';
import { refuseAtLimit } from './limits.ts';
import { deny } from './logins.ts';
import { endStream, openStream, send } from './replies.ts';
import { maySaveSnapshots } from './rights.ts';
import { type Caller, type Done, type EtcdNode, type Stream, spaceOf } from './state.ts';

export const SAVES_MAX = 3;
export const STALLED_MS_MAX = 60_000;
/** gRPC's clients refuse messages above 4 MiB, and one value may be larger. */
const BLOB_BYTES_MAX = 256 * 1024;
const RESPONSE = { REMAINING_BYTES: 2, BLOB: 3 } as const;

export const STALLED: EtcdError = {
  code: GRPC.ABORTED,
  text: 'apex-kv: the snapshot was not read for a minute, and another has taken its place; save it again',
};

export const UNCONFIRMED: EtcdError = {
  code: GRPC.UNAVAILABLE,
  text: 'apex-kv: no leader with a quorum confirms that this node is current, so a snapshot may lack acknowledged writes; try again or at another node, or after a lost quorum stop the node and run `kv recover DIRECTORY --to FILE`',
};

const notWritten = (cause: string): EtcdError => ({
  code: GRPC.INTERNAL,
  text: `apex-kv: this node cannot write the snapshot (${cause}); try another node`,
});

/** The saver's login for the file (rule 5). Returns null if the file needs no login. */
function loginOf({ connections, etcd }: EtcdNode, caller: Caller): FileCaller['login'] {
  const { users } = connections.logins;
  const stranger = users.forEtcd(users.anonymous);
  const readsAll = stranger?.etcdKeys.some(
    ({ name, isPrefix, access }) => isPrefix && name === '' && (access & ACCESS.READ) !== 0,
  );
  if (readsAll || (stranger !== null && maySaveSnapshots(stranger))) return null;
  return { name: caller.user.name, password: etcd.logins.passwordOf(caller) };
}

export class Snapshots {
  /** The running saves, by the numbers of their files. */
  readonly saves = new Map<number, Save>();
  #lastFile = 0;

  start(node: EtcdNode, caller: Caller): void {
    const { call, user } = caller;
    const { replies } = node.etcd;
    const login = loginOf(node, caller);
    if (!maySaveSnapshots(user)) replies.fail(call, deny(node, caller));
    else if (login?.password === null && call.token !== '')
      replies.fail(call, ETCD_ERROR.INVALID_AUTH_TOKEN);
    else if (node.ports.etcdFiles === undefined)
      replies.fail(call, unimplemented(call.method.path));
    else if (!this.#makeRoom(node)) replies.fail(call, refuseAtLimit(node, call, 'etcd-snapshots'));
    else {
      const save = new Save(node, caller, ++this.#lastFile, node.ports.etcdFiles);
      this.saves.set(this.#lastFile, save);
      save.start(login);
    }
  }

  take(event: EtcdFileEvent): void {
    const save = this.saves.get(event.file);
    if (event.kind === 'etcd-file-part') save?.send(event);
    else save?.end(notWritten(event.cause));
  }

  /** Returns whether another save may begin. At the limit, it ends an abandoned one (rule 3). */
  #makeRoom({ now }: EtcdNode): boolean {
    for (const save of this.saves.values()) {
      if (this.saves.size === SAVES_MAX && save.isAbandoned(now)) save.end(STALLED);
    }
    return this.saves.size < SAVES_MAX;
  }
}

class Save implements Stream {
  readonly call: Call;
  readonly user: User;
  readonly #node: EtcdNode;
  readonly #file: number;
  readonly #port: EtcdFilesPort;
  readonly #keys: FrozenKeys;
  /** What to fetch once the client reads again. Null: the save does not wait for its client. */
  #wanted: readonly number[] | null = null;
  #sentAt = 0;
  #revision = 0;

  constructor(node: EtcdNode, { call, user }: Caller, file: number, port: EtcdFilesPort) {
    this.call = call;
    this.user = user;
    this.#node = node;
    this.#file = file;
    this.#port = port;
    this.#keys = new FrozenKeys(spaceOf(node));
  }

  /** Waits until this node has caught up with the leader, and then lists the keys (rule 4). */
  start(login: FileCaller['login']): void {
    const node = this.#node;
    const address = node.connections.find(this.call.connection)?.address ?? '';
    openStream(node, this);
    node.etcd.reads.catchUp(this.call, (error) => {
      const isUnconfirmed = error === ETCD_ERROR.NO_LEADER || error === ETCD_ERROR.TIMEOUT;
      if (error !== null) return this.end(isUnconfirmed ? UNCONFIRMED : error);
      this.#read(this.#keys.list(), (listing) => {
        this.#revision = listing.revision;
        this.#port.begin(this.#file, listing, { user: this.user, address, login });
      });
    });
  }

  send({ bytes, remainingBytes, wanted }: FilePart): void {
    const node = this.#node;
    for (let at = 0; at < bytes.length; at += BLOB_BYTES_MAX) {
      const blob = bytes.subarray(at, at + BLOB_BYTES_MAX);
      const writer = node.etcd.replies.begin(node, this.#revision);
      writer.int(RESPONSE.REMAINING_BYTES, remainingBytes + bytes.length - at - blob.length);
      writer.head(RESPONSE.BLOB, blob.length);
      send(this.call, writer, [blob]);
    }
    this.#wanted = wanted;
    this.#sentAt = node.now;
    if (wanted === null) this.end(OK);
    else this.take();
  }

  /** Fetches the part that the port wants next, if the client is reading (rule 2). */
  take(): void {
    if (this.#wanted === null || !this.call.isWritable) return;
    this.#read(this.#keys.fetch(this.#wanted), (values) => this.#port.supply(this.#file, values));
    this.#wanted = null;
  }

  isAbandoned(now: number): boolean {
    return this.#wanted !== null && now - this.#sentAt >= STALLED_MS_MAX;
  }

  end(status: EtcdError): void {
    endStream(this.#node, this, status);
  }

  close(): void {
    this.#node.etcd.snapshots.saves.delete(this.#file);
    this.#keys.release();
    this.#port.close(this.#file);
  }

  /** Runs a listing or a fetch in slices, and passes its result to `then` (rule 1). */
  #read<Result extends object>(
    steps: Job<Result | EtcdError>,
    then: (result: Result) => void,
  ): void {
    const step = (): boolean => {
      const next = steps.next();
      if (next.done !== true) return false;
      if ('code' in next.value) this.end(next.value);
      else then(next.value);
      return true;
    };
    const done: Done = (outcome) => {
      if ('code' in outcome) this.end(outcome);
    };
    const job = { step, error: null, revision: 0, takeParts: () => [] };
    this.#node.etcd.reads.add({ call: this.call, request: null, done, sendPart: null, job }, true);
  }
}
