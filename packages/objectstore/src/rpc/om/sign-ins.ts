/** The methods of the OM for single sign-on, from level 4 (spec: O-150). */

import type { AccessKey } from '../../model/access/access-key.js';
import type { Provider } from '../../model/access/providers.js';
import type { Empty } from '../control/service.js';
import type { Caller } from './arguments.js';

/** What a verified token says. */
export interface SignIn {
  readonly provider: string;
  /** Of the provider's row by which the token was verified. */
  readonly revision: number;
  readonly issuer: string;
  readonly subject: string;
  readonly name: string;
  readonly claims: NonNullable<AccessKey['claims']>;
  /** The names in its policy claim. */
  readonly claimed: readonly string[];
  readonly issuedMs: number;
  readonly tokenExpiresMs: number;
  /** When the new session ends. */
  readonly untilMs: number;
  readonly pausesMs: number;
  /** It is used if the user is new, or has other rights than before. */
  readonly secret: string;
}

export interface SignInCommands {
  putProvider(args: { provider: Provider }): {
    /** A declared provider of that name stays in the place of this one of MinIO's. */
    isOverruled?: boolean;
    losesSecret?: boolean;
    isChanged: boolean;
    revision: number;
    endedUsers: number;
  };
  /** Also removes its users and their service accounts. Only a disabled user is remembered. */
  removeProvider(args: { name: string }): Empty;
  /** Says that the subjects of this issuer are the users whom the provider has had so far. */
  acceptIssuer(args: { name: string; issuer: string }): Empty;
  switchProvider(args: { name: string; isOff: boolean }): Empty;
  /** Without `serial`, the user has no policy and gets no session. */
  recordSignIn(args: SignIn): { id: string; serial?: number };
  /** Keeps the caller's user until a further session ends, or ends its sessions in the console. */
  changeSessions(args: Caller & { untilMs?: number; signsOut?: boolean }): Empty;
  /** Removes the users who have no session and no service account, and are not disabled. */
  expireSignIns(args: Empty): Empty;
}

/** A provider without its secret, and what the OM's leader knows of it. */
export interface ProviderStatus extends Omit<Provider, 'clientSecret'> {
  /** For `AWS_ROLE_ARN`. */
  readonly roleArn: string;
  /** Whether the console has a button for it. */
  readonly hasLogin: boolean;
  /** The issuer that it last named. */
  readonly presentIssuer?: string | undefined;
  /** What keeps users from signing in, or soon will. */
  readonly problem?: { readonly what: string; readonly next: string } | undefined;
}

/** What the store makes of a token. */
export interface TokenReport {
  readonly isAccepted: boolean;
  /** A sentence for each check, up to the first that has failed. */
  readonly checks: readonly string[];
  /** As the token has them, whether or not it is genuine. */
  readonly claims: Readonly<Record<string, unknown>>;
  /** The policies that its user would get. */
  readonly policyNames: readonly string[];
}

export interface SignedIn {
  readonly key: AccessKey;
  readonly expiresMs: number;
}

export interface GivenToken {
  readonly token: string;
  readonly roleArn?: string | undefined;
  /** For the provider's UserInfo. */
  readonly accessToken?: string | undefined;
}

/** Only the leader serves these, and logs none of their arguments. */
export interface OmSignIn {
  listProviders(args: Empty): { items: readonly ProviderStatus[] };
  /** It stores nothing. */
  explainToken(args: GivenToken): TokenReport;
  signInWithToken(args: GivenToken & { seconds?: number | undefined }): SignedIn;
  /** Records the user of a service account from MinIO, by the claims that MinIO had verified. */
  importSignIn(args: {
    provider: string;
    claims: Readonly<Record<string, unknown>>;
    /**
     * The policies of the user's latest sign-in at MinIO. Default: the policies that `claims`
     * names.
     */
    policyNames?: readonly string[] | undefined;
  }): { id: string };
  /** The browser goes to `url`, and returns `sealed` with the reply of the provider. */
  beginSignIn(args: { provider: string; redirectUri: string }): { url: string; sealed: string };
  finishSignIn(args: { sealed: string; query: string }): SignedIn;
}
