/** What a transaction does, or a step by itself. */
export interface StoreOperation {
  readonly do: 'put' | 'get' | 'list' | 'delete' | 'deletePrefix';
  readonly key: string;
  readonly value?: string;
  /** Of a put: the item goes when this session ends. */
  readonly session?: string;
  readonly limit?: number;
  readonly reverse?: boolean;
  readonly keysOnly?: boolean;
}

/** What must be true of an item; one of the four numbers and texts is given. */
export interface StoreCondition {
  readonly key: string;
  readonly relation: '=' | '!=' | '<' | '>';
  readonly value?: string;
  readonly version?: number;
  readonly revision?: number;
  readonly created?: number;
}

/** A request that both stores can execute. */
export type Step =
  | StoreOperation
  | {
      readonly do: 'compareAndSet';
      readonly key: string;
      /** 0 means that the key must not exist. */
      readonly revision: number;
      readonly value: string;
    }
  | {
      readonly do: 'transaction';
      readonly if: readonly StoreCondition[];
      readonly operations: readonly StoreOperation[];
      readonly otherwise?: readonly StoreOperation[];
    }
  /** Completes after `count` changes that follow a revision. */
  | {
      readonly do: 'watch';
      readonly key: string;
      readonly prefix?: boolean;
      readonly after: number;
      readonly count: number;
    }
  /** A client that renews a lease. `die` stops it silently, `close` gracefully. */
  | { readonly do: 'open'; readonly session: string; readonly ttlMs: number }
  | { readonly do: 'die'; readonly session: string }
  | { readonly do: 'close'; readonly session: string }
  | {
      readonly do: 'lock' | 'tryLock' | 'unlock' | 'resign' | 'leader';
      readonly session: string;
      readonly name: string;
    }
  | {
      readonly do: 'campaign' | 'proclaim';
      readonly session: string;
      readonly name: string;
      readonly value: string;
    };

export interface ItemReply {
  readonly key: string;
  readonly value: string;
  readonly revision: number;
  readonly created: number;
  readonly version: number;
  readonly isLeased: boolean;
}

/** What an operation found. */
export interface OperationReply {
  readonly items?: readonly ItemReply[];
  readonly more?: boolean;
  readonly deleted?: number;
}

export interface Reply {
  /** Why it was rejected, in the same words for both. */
  readonly error?: string;
  /** Of the write. */
  readonly revision?: number;
  readonly succeeded?: boolean;
  readonly results?: readonly OperationReply[];
  readonly changes?: readonly {
    readonly kind: string;
    readonly key: string;
    readonly value?: string;
    readonly revision: number;
  }[];
  /** The fencing token of a lock or a leadership. */
  readonly token?: number;
  /** The value that a leader has published. */
  readonly value?: string;
}

/** A store under test. */
export interface PlayedStore {
  play(step: Step): Promise<Reply>;
  close(): Promise<void>;
}
