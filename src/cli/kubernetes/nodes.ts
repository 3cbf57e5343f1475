/** A release as its nodes see it: their health, members, settings and users. */

import type { Fields } from '../../base/json.ts';
import { type Access, asFailure, CommandError, isDenial } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { httpAddressOf } from '../../client/http.ts';
import { HttpCaller } from '../../client/http-caller.ts';
import { type Assignment, settingText } from '../../core/setting-table.ts';
import type { MemberRequest, MembersView } from '../../operator/membership/types.ts';
import { MEMBERS_PATH } from '../../operator/membership/types.ts';
import { note } from '../../terminal/output.ts';
import { shellWord } from '../../terminal/quoting.ts';
import { storedBytes } from '../config.ts';
import { problemOf } from '../healthcheck.ts';
import { MemberApi } from '../member/cluster.ts';
import { AdminConnections } from '../user/cluster.ts';
import { firstRules } from '../user/grants.ts';
import { readAccounts } from '../user/listing.ts';
import { addressOf, idsOf, type Plan, type PlannedUser } from './plan.ts';
import type { Health } from './safety.ts';

const TIMEOUT_MS = 10_000;
const PROBE_TIMEOUT_MS = 3000;
const CONFIG_PATH = '/api/v1/config';

/** Every method throws CommandError. */
export class Nodes {
  readonly #access: Access;
  readonly #addresses: readonly Address[];
  readonly #httpAddresses: readonly Address[];
  readonly #members: MemberApi;
  readonly #caller: HttpCaller;

  constructor(plan: Plan, access: Access) {
    this.#access = access;
    this.#addresses = idsOf(plan).map((id) => addressOf(plan, id));
    this.#httpAddresses = this.#addresses.map((address) => httpAddressOf(address)!);
    this.#members = new MemberApi(this.#httpAddresses, access);
    const options = { access, timeoutMs: TIMEOUT_MS, tool: 'kubernetes' };
    this.#caller = new HttpCaller(this.#httpAddresses, options);
  }

  async view(): Promise<MembersView> {
    const view = await this.#members.view();
    if (view.leader === null) throw new CommandError('UNAVAILABLE', 'no leader answers');
    return view;
  }

  /** Asks the nodes themselves, because a pod stays Ready for a while after its worker has died. */
  async health(): Promise<Health> {
    const view = await this.view();
    const answers = await Promise.all(
      this.#httpAddresses.map((address) => problemOf(address, PROBE_TIMEOUT_MS, this.#access)),
    );
    return { view, problems: answers.map((answer) => answer?.detail ?? null) };
  }

  async changeMembers(request: MemberRequest): Promise<void> {
    await this.#members.post(MEMBERS_PATH, request);
  }

  settings(): Promise<Fields> {
    return this.#caller.call({ path: CONFIG_PATH, isRepeatable: true });
  }

  async set([setting, value]: Assignment): Promise<void> {
    const text = settingText(setting, value);
    const body = { [setting.key]: value };
    await this.#caller.call({ path: CONFIG_PATH, body, isRepeatable: true });
    note(`set ${setting.name} to ${text}`);
  }

  /** The size of the largest group. */
  storedBytes(): Promise<number> {
    return storedBytes(this.#caller);
  }

  /** A user who exists is never changed: programs outside the release may log in under that name. */
  async ensureUser({ name, secret, mayBackUp }: PlannedUser, password: string): Promise<void> {
    using admin = await AdminConnections.open(this.#addresses, this.#access, TIMEOUT_MS);
    if (!(await readAccounts(admin)).has(name)) {
      const rights = firstRules(mayBackUp ? { backup: true } : {});
      const rule = `>${Buffer.from(password).toString('latin1')}`;
      await admin.change(['ACL', 'SETUSER', name, 'on', rule, ...rights]);
      note(`added the user ${name}`);
    } else if (!(await this.#admits(name, password))) {
      const cause = `the user ${name} cannot log in with the password in the secret ${secret}`;
      throw new CommandError(
        'ROLLOUT_REFUSED',
        `${cause}. Correct it, or run kv user passwd ${shellWord(name)}`,
      );
    }
  }

  async #admits(user: string, password: string): Promise<boolean> {
    const access = { ...this.#access, login: { user, password } };
    try {
      using _ = await AdminConnections.open(this.#addresses, access, TIMEOUT_MS);
      return true;
    } catch (error) {
      if (isDenial(asFailure(error).code)) return false;
      throw error;
    }
  }
}
