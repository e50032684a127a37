/** The JSON API, as the server and the web application both see it. Times are in milliseconds. */
import type { UserRight } from './users.js';

/** A problem and the recommended next step. */
export interface Finding {
  readonly severity: 'error' | 'warning';
  readonly what: string;
  readonly next: string;
  /** The stable code of an object store's finding, as in `kontiki-objectstore status --json`. */
  readonly code?: string;
  /** The facts that belong to that code. */
  readonly fields?: object;
}

/** The reply to `GET /api/info`, which needs no login. */
export interface ConsoleInfo {
  readonly kind: 'raft' | 'store';
}

export interface Permissions {
  readonly viewCluster: boolean;
  readonly changeCluster: boolean;
  readonly manageKeys: boolean;
  readonly createBuckets: boolean;
}

export interface SessionInfo {
  /** Null after a login with the token. */
  readonly user: string | null;
  readonly permissions: Permissions;
  /** Of a user who has signed in through a provider. */
  readonly displayName?: string | undefined;
  readonly rights?: readonly UserRight[] | undefined;
}

/** An OpenID provider, for its button. */
export interface LoginProvider {
  readonly name: string;
  readonly displayName: string;
}

/** The body of every failure. */
export interface ErrorReply {
  readonly error: { readonly code: string; readonly message: string };
}
