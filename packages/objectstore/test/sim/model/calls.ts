/** What the model is asked, and what it answers. */
import type { Change } from './change.js';
import type { Bucket, Fields, Namespace, Statement } from './state.js';

/** The user of an access key, and its limits. */
export interface Principal {
  readonly user: string;
  readonly isAdmin?: boolean;
  readonly isReadOnly?: boolean;
  readonly buckets?: readonly string[];
  /** Its statements name every bucket. */
  readonly policy?: readonly Statement[];
}

/** An S3 request. */
export interface Call {
  readonly operation: string;
  readonly method: string;
  /** Undefined without credentials. */
  readonly principal: Principal | undefined;
  readonly bucket: string;
  readonly key: string;
  readonly query: Fields;
  readonly headers: Fields;
  readonly body: Buffer;
  /** What the body or a token of the request says, so that the model needs no parser. */
  readonly meaning?: unknown;
}

export interface Reply {
  /** Such as `200` or `404 NoSuchKey`. For the store's own client `ok`, or an error's reason. */
  readonly status: string;
  readonly headers?: Readonly<Record<string, string | number | undefined>>;
  readonly body?: string | Buffer | undefined;
  /** The lines that the body may have besides. */
  readonly optionalLines?: readonly string[];
}

/** The fields of the OM's commands and results by which the model learns what the store chose. */
export interface Logged {
  readonly owner?: string;
  readonly etag?: string;
  readonly versionId?: string;
  readonly uploadId?: string;
  readonly partNumber?: number;
  readonly undoSnapshot?: string;
  readonly ifObjectId?: number;
  readonly bypassesGovernance?: boolean;
  readonly cipher?: { readonly kind: string };
  readonly checksum?: { readonly value: string };
  readonly attributes?: Readonly<Record<string, readonly (readonly [string, string])[]>>;
  readonly keys?: readonly (Logged & { readonly key: string })[];
  readonly parts?: readonly Logged[];
  readonly results?: readonly Logged[];
}

/** A command in the OM's log. */
export interface Entry {
  readonly method: string;
  readonly timeMs: number;
  /** The time by which a retention has ended or not. It is earlier while the clock is in doubt. */
  readonly trustedMs: number;
  readonly args: Logged;
  /** The model takes only opaque values from it: ids, and ETags that are no MD5. */
  readonly result: Logged;
}

/** A request that has passed its checks, and takes effect at its entry in the log. */
export interface Plan {
  readonly method: string;
  /**
   * Whether the entry can be that of this plan. A request reads some states before it commits, and
   * this tells which of them it has read, where that makes a difference.
   */
  readonly fits?: (args: Logged) => boolean;
  /** May throw a `Refusal`. */
  commit(change: Change): Reply;
}

/** The states in which a request has made its first read of the OM, and its second. */
export interface View {
  readonly first: Namespace;
  readonly second: Namespace;
}

/** May throw a `Refusal`. */
export type Prediction = (view: View) => Reply | Plan;

/** An S3 request to a bucket that exists, as its first read has found it. */
export interface BucketCall extends Call {
  readonly found: Bucket;
  readonly second: Namespace;
  readonly minPartBytes: number;
}

export type Handlers = Readonly<Record<string, (call: BucketCall) => Reply | Plan>>;

export class Refusal extends Error {
  readonly reply: Reply;
  /** What the store's own client calls it. */
  readonly reason: string;

  constructor(reply: Reply, reason = reply.status.slice('400 '.length)) {
    super(reply.status);
    this.reply = reply;
    this.reason = reason;
  }
}

export function refuse(status: string, reason?: string): never {
  throw new Refusal({ status }, reason);
}

/** The bucket in a later state. An S3 request is refused if another has taken its name. */
export function bucketIn(state: Namespace, wanted: Bucket | string): Bucket {
  const bucket = state.get(typeof wanted === 'string' ? wanted : wanted.name);
  const isOther = typeof wanted !== 'string' && bucket?.identity !== wanted.identity;
  return bucket === undefined || isOther ? refuse('404 NoSuchBucket') : bucket;
}

/** Passes every reply of a prediction through `adapt`, also the refusals and that of a commit. */
export function adapted(
  predict: () => Reply | Plan,
  adapt: (reply: Reply, refusal?: Refusal) => Reply,
): Reply | Plan {
  const rethrow = (error: unknown): never => {
    throw error instanceof Refusal ? new Refusal(adapt(error.reply, error)) : error;
  };
  try {
    const result = predict();
    if (!('commit' in result)) return adapt(result);
    return { ...result, commit: (change) => adapted(() => result.commit(change), adapt) as Reply };
  } catch (error) {
    return rethrow(error);
  }
}
