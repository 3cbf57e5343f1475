/**
 * Keeps the cluster that a restore fills from being more open than the backup's cluster (ADR 0035).
 *
 * 1. A restore that sets users closes the cluster with them before it writes a key. The users that replace
 *    the cluster's own still come at the end, so that they cannot lock the restore out.
 * 2. A restore without a login first adds an admin for itself, with a random password, and removes it
 *    when it ends. One that a killed restore has left is removed by the next.
 * 3. A restore that sets no users cannot close the cluster, so it refuses an open one. So does one whose
 *    users leave keys open that only a certificate has protected.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Access, AccessError } from '../../client/access.ts';
import { RespCaller } from '../../client/resp-caller.ts';
import { nameIn } from '../../core/access/record.ts';
import type { Progress } from '../../terminal/progress.ts';
import { TransferFailure } from '../../transfer/failure.ts';
import {
  CLOSED,
  exposureOf,
  isMoreOpen,
  OPEN,
  type Reached,
} from '../../transfer/safety/exposure.ts';
import { CopyGuard, newPassword, wordsToAddAdmin } from '../../transfer/safety/open-copy.ts';
import { BackupError, expecting } from '../failure.ts';
import { shortId } from '../manifest.ts';
import type { Job } from './target.ts';
import { latestExposure } from './users.ts';

const OWN_USER = 'kv-restore';
const SOURCE_NAME = "the backup's cluster";
const RETRY_MS = 50;

export class RestoreLogin {
  #guard: CopyGuard;
  readonly #progress: Progress;
  #hasOwnUser = false;

  constructor(target: Reached, allowsOpen: boolean, progress: Progress) {
    this.#guard = new CopyGuard(target, allowsOpen, progress);
    this.#progress = progress;
  }

  /** How the cluster is reached now. */
  get access(): Access {
    return this.#guard.target.access;
  }

  /** Rule 3. A cluster's own backup is no copy, and its operator may have opened it since. */
  async demandClosed(job: Job, setsUsers: boolean): Promise<void> {
    const { archive, groups } = job.plan;
    const fulls = [groups[0]!.bases[0], archive.fulls.at(-1)];
    const needsCertificate = fulls.some((it) => it?.manifest.needsCertificate === true);
    if (setsUsers && !needsCertificate) return;
    if (!(await this.#guard.isMoreOpenThan({ name: SOURCE_NAME, exposure: CLOSED }))) return;
    const status = await job.target
      .status(0)
      .catch(expecting('FORBIDDEN', 'READ_ONLY', 'WRONG_VERSION', 'FEATURE_LEVEL_TOO_LOW'));
    if (!(status instanceof BackupError) && shortId(status.cluster) === archive.id) return;
    const exposure = await latestExposure(job);
    if (setsUsers && !isMoreOpen(exposure, CLOSED)) return;
    const source = { name: SOURCE_NAME, exposure: setsUsers ? OPEN : exposure, needsCertificate };
    if (await this.#guard.isMoreOpenThan(source)) throw this.#guard.refusal(source);
  }

  /** Rules 1 and 2. Returns whether `access` has changed. */
  async secure(users: readonly string[]): Promise<boolean> {
    if (users.length === 0) return false;
    const source = { name: SOURCE_NAME, exposure: exposureOf(users), users };
    this.#hasOwnUser = (await this.#guard.users())?.some((it) => nameIn(it) === OWN_USER) === true;
    if (!(await this.#guard.isMoreOpenThan(source))) return false;
    const needsLogin = !(await this.#guard.hasLogin());
    if (needsLogin) await this.#logIn();
    await this.#guard.secure(source);
    if (needsLogin)
      this.#progress.say(
        "note: if this restore is interrupted, repeat it with the login of one of the backup's admins",
      );
    return needsLogin;
  }

  async close(): Promise<void> {
    try {
      if (this.#hasOwnUser) await this.#guard.demand(['ACL', 'DELUSER', OWN_USER]);
    } catch (error) {
      if (!(error instanceof TransferFailure || error instanceof AccessError)) throw error;
      this.#progress.say(
        `note: the user ${OWN_USER} may be left, and nobody has its password. Remove it with \`kv user remove ${OWN_USER}\``,
      );
    } finally {
      this.#guard.close();
    }
  }

  async #logIn(): Promise<void> {
    const { target } = this.#guard;
    const login = { user: OWN_USER, password: newPassword() };
    await this.#guard.demand(wordsToAddAdmin(login.user, login.password));
    this.#hasOwnUser = true;
    this.#guard.close();
    this.#guard = new CopyGuard(
      { ...target, access: { ...target.access, login } },
      false,
      this.#progress,
    );
    await untilKnown(this.#guard.target);
  }
}

/** A follower refuses a new user until it has applied the change. */
async function untilKnown({ nodes, access, timeoutMs }: Reached): Promise<void> {
  const caller = new RespCaller(nodes, access, timeoutMs);
  for (
    const endAt = performance.now() + timeoutMs;
    performance.now() < endAt;
    await sleep(RETRY_MS)
  ) {
    const result = await caller
      .connectAll()
      .catch((error) => (error?.code === 'AUTH_FAILED' ? null : Promise.reject(error)));
    for (const { connection } of result?.connected ?? []) connection.close();
    if (result?.faults.every(({ code }) => code !== 'AUTH_FAILED')) return;
  }
}
