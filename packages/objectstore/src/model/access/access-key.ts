/** A credential for S3 and the console. */
export interface AccessKey {
  /** What S3 clients call the access key id. */
  readonly id: string;
  /** What S3 clients call the secret access key. */
  readonly secret: string;
  /** Owns the buckets that the key creates. */
  readonly user: string;
  /** May use every bucket, and manage access keys and the cluster in the console. */
  readonly isAdmin?: boolean;
  /** It may change nothing, whatever its policies allow. */
  readonly isReadOnly?: boolean;
  /** If present, the only buckets that the key may use. */
  readonly buckets?: readonly string[];
  /** If present, the key may do exactly what it allows, in any user's bucket. */
  readonly policy?: string;
  /** A user that `mc admin` has made: to own a bucket gives it no right. */
  readonly needsPolicy?: boolean;
  /** The named policies that are attached to it. They allow and deny besides `policy`. */
  readonly policyNames?: readonly string[];
  /** It has the named policies of these groups too. */
  readonly groups?: readonly string[];
  /** It and its service accounts may do nothing. */
  readonly isDisabled?: boolean;
  /** Of a service account: the key whose rights it has, and with which it is revoked. */
  readonly parentId?: string;
  /** Of a service account. It only narrows what the parent may do. */
  readonly limitPolicy?: string;
  /** Of a service account. */
  readonly expiresMs?: number;
  /** A label for people, which need not be unique. */
  readonly name?: string;
  /** Free text about a service account. */
  readonly description?: string;
  /** When it was created, in milliseconds since the epoch. */
  readonly createdMs: number;
  /** Of the user of an OpenID provider, who acts only through sessions and service accounts. */
  readonly signIn?: {
    /** The name of the OpenID provider. */
    readonly provider: string;
    /** The time of the latest sign-in. */
    readonly atMs: number;
    /** When the last session ends. */
    readonly untilMs: number;
    /** When the user's service accounts pause. */
    readonly pausesMs: number;
    /** When the newest token was issued. */
    readonly issuedMs: number;
    /** Of what that token has claimed. */
    readonly digest: string;
    /** A session of the console holds only while this count stays the same. */
    readonly signOuts: number;
  };
  /** Of such a user: the values of the `jwt:` keys. Lists of keys leave them out. */
  readonly claims?: Readonly<Record<string, readonly string[]>>;
  /** Differs from that of an earlier key with the same id. Keys of older releases have none. */
  readonly serial?: number;
}
