/**
 * After each turn, makes the net refuse the revoked certificates and the removed nodes (ADR 0027).
 *
 * A restarted node applies its log only once it has found a leader, and it must know before that which
 * peers to refuse. So the host keeps a copy of the revoked keys in `revoked.json`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isKeyDigest } from '../../core/access/revoked-keys.ts';
import { refusesPeer } from '../../node/membership/removed-peers.ts';
import type { CallersView } from '../../node/membership/view.ts';
import type { RevokedKeys } from '../../node/routing/users.ts';
import type { DaemonLog } from '../log/log.ts';
import type { NodeFacts } from '../node-facts.ts';
import type { PeerLinks } from '../peers/connections.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { saveJson } from './saved-file.ts';

export const REVOKED_FILE = 'revoked.json';
const RETRY_MS = 5000;
/** The refusal of a removed node also depends on votes and on time, so it is checked this often. */
const CHECK_MS = 100;

interface Parts {
  readonly node: CallersView & NodeFacts<'userWatch'>;
  readonly peers: Pick<PeerLinks, 'refuseRemoved'>;
  readonly tls: NodeTls;
  readonly directory: string;
  readonly log: DaemonLog;
}

export class RevocationHost {
  readonly #parts: Parts;
  #inForce: RevokedKeys;
  #saved: RevokedKeys;
  #saving: Promise<void> | null = null;
  #saveAt = 0;
  #rosterVersion = 0;
  #checkAt = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#saved = loadRevoked(parts.directory, parts.log);
    this.#inForce = this.#saved;
    if (this.#saved.revision > 0) parts.tls.setRevoked(this.#saved.digests);
    this.#refuseRemoved(0);
  }

  look(now: number): void {
    const { userWatch, roster } = this.#parts.node;
    if (userWatch.revoked.revision > this.#inForce.revision) {
      this.#inForce = userWatch.revoked;
      this.#parts.tls.setRevoked(this.#inForce.digests);
    }
    if (this.#saved !== this.#inForce && now >= this.#saveAt) this.#saving ??= this.#save(now);
    const isDue = roster.removedIds.length > 0 && now >= this.#checkAt;
    if (isDue || roster.version !== this.#rosterVersion) this.#refuseRemoved(now);
  }

  async close(): Promise<void> {
    await this.#saving;
    if (this.#saved !== this.#inForce) await this.#save(0);
  }

  #refuseRemoved(now: number): void {
    const { node, peers } = this.#parts;
    this.#rosterVersion = node.roster.version;
    this.#checkAt = now + CHECK_MS;
    peers.refuseRemoved(node.roster.removedIds.filter((id) => refusesPeer(node, id)));
  }

  async #save(now: number): Promise<void> {
    const { directory, log } = this.#parts;
    const revoked = this.#inForce;
    try {
      await saveJson(directory, REVOKED_FILE, revoked);
      this.#saved = revoked;
    } catch (error) {
      this.#saveAt = now + RETRY_MS;
      log.warnOfFile(error, `cannot write ${REVOKED_FILE}; after a restart, ${UNTIL_CAUGHT_UP}`);
    }
    this.#saving = null;
  }
}

const UNTIL_CAUGHT_UP = "this node may accept a peer's revoked certificate until it has caught up";

function loadRevoked(directory: string, log: DaemonLog): RevokedKeys {
  const path = join(directory, REVOKED_FILE);
  try {
    const { revision, digests } = JSON.parse(readFileSync(path, 'utf8'));
    if (Number.isSafeInteger(revision) && digests.every(isKeyDigest)) return { revision, digests };
    throw new Error('it has no list of keys');
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    if (!isMissing) log.warnOfFile(error, `ignored ${path}; ${UNTIL_CAUGHT_UP}`);
    return { revision: 0, digests: [] };
  }
}
