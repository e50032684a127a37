/** What `restore` and `recover` are asked to do, and what they report. */
import type { TlsOptions } from 'kontiki';

export interface RestoreRequest {
  /** `restore` may take metadata from a `backup`, and `recover` takes the `member` on this node. */
  readonly source: 'backup' | 'member';
  /** Optional for a node that has only disks. */
  readonly directory?: string | undefined;
  readonly disks?: readonly string[] | undefined;
  /** The backup to go back to. Without it, only what is broken is replaced. */
  readonly from?: string | undefined;
  /** Default: the address that the node had. */
  readonly address?: string | undefined;
  /** Where the store may still run, besides the members that the node and its backups name. */
  readonly join?: readonly string[] | undefined;
  readonly tls?: TlsOptions | undefined;
  readonly signal: AbortSignal;
  onProgress(text: string): void;
  /** Is called when a change is prepared. Nothing changes unless it returns true. */
  confirm(plan: RestorePlan): boolean;
}

/**
 * - `none`: the node can start as it is.
 * - `keep-cluster`: it stays what it is in its cluster, and at most its block index is replaced.
 * - `rejoin`: its cluster runs, and gives it the OM and the SCM when it starts.
 * - `new-cluster`: it founds a cluster that succeeds the former one.
 * - `await-cluster`: it gets its block index back, and waits for another node that founds one.
 */
export type RestoreAction = 'none' | 'keep-cluster' | 'rejoin' | 'new-cluster' | 'await-cluster';

export interface PlannedBackup {
  readonly path: string;
  readonly createdMs: number;
}

/** A damaged database that is rebuilt row by row from all its copies and backups. */
export interface CombinedDatabase {
  /** `datanode` is the block index. */
  readonly database: 'om' | 'scm' | 'datanode';
  /** The copy or the backup whose state the rebuilt database has. */
  readonly path: string;
  /** How many rows existed, and are readable nowhere. */
  readonly missingRows: number;
  /** How many rows are readable only in an earlier version, which is used. */
  readonly outdatedRows: number;
  /** How many rows may have changed after the version that is used. */
  readonly unprovedRows: number;
  /** In how many ranges of keys further rows may be missing, because no list of them is left. */
  readonly unlistedRanges: number;
  /** The first 100 objects among those rows, each by its name within its bucket or directory. */
  readonly keys: readonly {
    readonly name: string;
    readonly flaw: 'missing' | 'outdated' | 'unproved';
  }[];
}

export interface RestorePlan {
  readonly schema: 'kontiki.objectstore.restore/1';
  /** What the node does at its next start. With `none` its metadata is intact. */
  readonly action: RestoreAction;
  readonly address: string;
  readonly formerClusterId: string;
  /** Present with the action `new-cluster`. */
  readonly metadata?: {
    /** Where the OM comes from. Absent if it is this node's own, or is `combined`. */
    readonly backup?: PlannedBackup;
    /** The same for the SCM. */
    readonly scmBackup?: PlannedBackup;
    readonly appliedIndex: number;
    readonly buckets: number;
    readonly keys: number;
  };
  /** Absent if the node's block index does not come from a backup. */
  readonly index?: PlannedBackup;
  /** Present if a database is combined from several damaged sources. */
  readonly combined?: readonly CombinedDatabase[];
  /** The folders that get another name, and are kept. */
  readonly setAside: readonly string[];
  readonly warnings: readonly string[];
}
