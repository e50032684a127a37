/** A credential for S3 and the console. */
export interface AccessKey {
  /** What S3 clients call the access key id. */
  readonly id: string;
  /** What S3 clients call the secret access key. */
  readonly secret: string;
  /** The user who owns the buckets that the key creates. */
  readonly user: string;
  /**
   * Whether the key may use every bucket, and manage access keys and the cluster in the console.
   */
  readonly isAdmin?: boolean;
  /** Whether the key is forbidden to change anything, whatever its policies allow. */
  readonly isReadOnly?: boolean;
  /** If present, the only buckets that the key may use. */
  readonly buckets?: readonly string[];
  /**
   * A policy in JSON. If present, the key may do exactly what this policy allows, in any user's
   * bucket.
   */
  readonly policy?: string;
  /**
   * Set for a user that `mc admin` has created. Such a user gets no rights from owning a bucket.
   */
  readonly needsPolicy?: boolean;
  /**
   * The named policies that are attached to the key. They allow and deny in addition to `policy`.
   */
  readonly policyNames?: readonly string[];
  /** The groups whose named policies also apply to the key. */
  readonly groups?: readonly string[];
  /** Whether the key and its service accounts are disabled, and so may do nothing. */
  readonly isDisabled?: boolean;
  /**
   * The parent key of a service account. The account has its parent's rights, and is revoked with
   * it.
   */
  readonly parentId?: string;
  /** The policy of a service account. This policy can only narrow what the parent key may do. */
  readonly limitPolicy?: string;
  /** When a service account expires, in milliseconds since the epoch. */
  readonly expiresMs?: number;
  /** A label for people, which need not be unique. */
  readonly name?: string;
  /** Free text about a service account. */
  readonly description?: string;
  /** When the key was created, in milliseconds since the epoch. */
  readonly createdMs: number;
  /**
   * Present for the user of an OpenID provider, who acts only through sessions and service
   * accounts.
   */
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
    /** A digest of the claims in the newest token. */
    readonly digest: string;
    /**
     * The number of sign-outs. A session of the console is valid only while this number stays the
     * same.
     */
    readonly signOuts: number;
  };
  /** The values of the `jwt:` condition keys of an OpenID user. Lists of access keys omit them. */
  readonly claims?: Readonly<Record<string, readonly string[]>>;
  /**
   * A number that distinguishes the key from an earlier key with the same id. Keys of older
   * releases have none.
   */
  readonly serial?: number;
}
