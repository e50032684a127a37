/** The recent records of the store's audit log. */

export interface AuditQuestion {
  readonly bucket?: string | undefined;
  /** The beginning of an object's key. */
  readonly prefix: string;
  /** A user or an access key. */
  readonly user?: string | undefined;
  /** `changes` includes deletions and sign-ins, and `all` also reads. */
  readonly kinds: 'deletions' | 'changes' | 'all';
}

/** One action. The store's manual describes these fields, and the others of a record. */
export interface AuditEntry {
  readonly time: string;
  readonly via: string;
  readonly user?: string | undefined;
  readonly accessKey?: string | undefined;
  readonly remotehost?: string | undefined;
  readonly error?: string | undefined;
  readonly tags?: Readonly<Record<string, string>> | undefined;
  readonly api: {
    readonly name: string;
    readonly bucket?: string | undefined;
    readonly object?: string | undefined;
    readonly versionId?: string | undefined;
    readonly objects?:
      | readonly {
          readonly objectName: string;
          readonly versionId?: string | undefined;
          readonly error?: string | undefined;
        }[]
      | undefined;
  };
}

export interface AuditListing {
  /** Whether the audit log is on at any node. */
  readonly isOn: boolean;
  /** The newest ones, newest first. */
  readonly records: readonly AuditEntry[];
  /** A sentence for each node whose records are missing. */
  readonly gaps: readonly string[];
}
