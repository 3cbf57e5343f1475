/** The bodies of the routes for logins, users and refusals. Types only. Keys and channels are percent-encoded. */

export interface GrantView extends Readable {
  readonly access: 'read' | 'write' | 'read-write';
}

export interface UserView {
  readonly name: string;
  readonly isEnabled: boolean;
  /** How many it has. Null: any password is right. */
  readonly passwords: number | null;
  readonly isAdmin: boolean;
  /** Whether the user has the right `backup`, which reads all keys whatever `keys` says. */
  readonly takesBackups: boolean;
  /** As ACL LIST has them. */
  readonly commands: readonly string[];
  readonly keys: readonly GrantView[];
  readonly etcdKeys: readonly GrantView[];
  readonly channels: readonly GrantView[];
}

export interface UserList {
  /** False: the caller may not list users, so the list has only itself. */
  readonly isComplete: boolean;
  /** Whether the caller may read the refusals. */
  readonly showsRefusals: boolean;
  readonly users: readonly UserView[];
}

/** A user's commands by their part of the manual. */
export interface UserCommands {
  readonly groups: readonly {
    readonly name: string;
    readonly allowed: readonly string[];
    readonly denied: readonly string[];
  }[];
}

export interface RefusalView {
  readonly node: number;
  readonly id: number;
  readonly reason: 'auth' | 'command' | 'key' | 'channel';
  readonly context: 'toplevel' | 'multi' | 'lua';
  /** Percent-encoded. */
  readonly object: string;
  readonly user: string;
  readonly address: string;
  readonly count: number;
  readonly updatedMs: number;
}

/** The newest first. */
export interface Refusals {
  readonly refusals: readonly RefusalView[];
  /** The nodes that were asked, and did not answer. */
  readonly silent: readonly number[];
}

export interface LoginReply {
  readonly token: string;
}

/** A key, a channel or a prefix to which a user has some right. */
export interface Readable {
  /** Percent-encoded. */
  readonly name: string;
  readonly isPrefix: boolean;
  /** Null: in every database. */
  readonly db: number | null;
}

export interface Me {
  readonly user: string;
  readonly proof: 'none' | 'token' | 'password' | 'certificate';
  readonly isAdmin: boolean;
  readonly readable: readonly Readable[];
  /** Older nodes leave these two out. */
  readonly writable?: readonly Readable[];
  readonly changesSettings?: boolean;
  /** False: the cluster has only the user `default`, unchanged. */
  readonly hasUsers: boolean;
}
