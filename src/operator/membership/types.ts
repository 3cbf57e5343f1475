/** The JSON of /api/v1/members. docs/reference/api.md lists the routes. */
import type { PlanStep } from '../../node/membership/plan.ts';
import type { Moves } from '../groups/types.ts';

export type MemberRole = 'voter' | 'learner';

export type MemberState =
  | 'active'
  /** It is added, and has not called yet. */
  | 'waiting'
  | 'catching-up'
  | 'promoting'
  | 'demoting'
  /** It has not answered at its new address yet. */
  | 'moving'
  | 'leaving';

export interface MemberProgress {
  readonly bytesSent: number;
  readonly bytesTotal: number;
  readonly secondsLeft: number | null;
}

export interface MemberView {
  readonly id: number;
  /** `HOST:PORT`, and `/PEERPORT` if peers have their own. */
  readonly address: string;
  /** The role that the record of members wants for it. */
  readonly role: MemberRole;
  readonly state: MemberState;
  readonly isLeader: boolean;
  /** Null: no leader has answered. */
  readonly isReachable: boolean | null;
  /** The committed entries that the member lacks. */
  readonly lag: number | null;
  readonly progress: MemberProgress | null;
}

export interface MembersView {
  readonly self: number;
  /** It rises with each change of the wanted members. 0: there has been none. */
  readonly revision: number;
  /** The leader of group 0. Null: none has answered. */
  readonly leader: number | null;
  readonly isChanging: boolean;
  /** How many more voters of any group may fail. -1: some group has no leader that has answered. */
  readonly survives: number;
  /** Why the change waits. */
  readonly blocked: string | null;
  readonly members: readonly MemberView[];
  /** Null: there is one group. */
  readonly moves: Moves | null;
}

export interface MemberAddition {
  readonly id: number;
  readonly address: string;
  readonly role?: MemberRole;
}

export type MemberRequest = { readonly plan?: boolean } & (
  | { readonly add: readonly MemberAddition[] }
  | { readonly remove: readonly number[] }
  | { readonly move: { readonly id: number; readonly address: string } }
);

export interface MemberPlan {
  readonly steps: readonly PlanStep[];
  readonly isRecorded: boolean;
}

export const MEMBERS_PATH = '/api/v1/members';
