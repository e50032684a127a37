/** What `status` says of a node's background work. */

export type TaskName =
  | 'backup'
  | 'balance'
  | 'compaction'
  | 'digest'
  | 'inventory'
  | 'lifecycle'
  | 'metadata-scrub'
  | 'rebuild'
  | 'scrub'
  | 'site';

/** One kind of background work that has run since its node started. */
export interface TaskStatus {
  /** The kind of work. */
  readonly name: TaskName;
  /** The containers, buckets, databases or rounds of the work in progress. 0 if there is none. */
  readonly total: number;
  /** How many of those it has finished. */
  readonly done: number;
  /** When it last finished all that it had to do, by the node's clock. */
  readonly completedMs?: number;
}
