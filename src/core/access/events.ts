/** What a node asks and tells its host about logins. Types only. */

/** Text has one character for each byte. */
export interface Secret {
  readonly text: string;
  /** It is the password's SHA-256 in hexadecimal, as Redis stores it. */
  readonly isDigest: boolean;
}

/**
 * The answer has one hash for each secret: that of `hashes` which matches it, or else a new one.
 * For a login there is no new one, so a wrong password gives an empty list. Null: the host is busy.
 */
export interface PasswordJob {
  readonly connection: number;
  readonly isLogin: boolean;
  readonly user: string;
  /** The revision that created the user. */
  readonly created: number;
  readonly hashes: readonly string[];
  readonly secrets: readonly Secret[];
}

export type PasswordAnswer = readonly string[] | null;

/** An event for the log. It has no key, channel or password. */
export interface AccessEvent {
  readonly kind: 'login-failed' | 'login-missing' | 'forbidden' | 'revoked' | 'change-requested';
  readonly connection: number;
  readonly user: string;
  /** The command. For a change, with its words. */
  readonly what: string;
}
