/** The snapshots of a bucket. Their objects are listed and read under `.snapshot/NAME/`. */
import type { Page } from './store.js';

export interface SnapshotSummary {
  readonly name: string;
  readonly createdMs: number;
  readonly objects: number;
  readonly bytes: number;
}

export interface SnapshotPlan {
  readonly everyMinutes: number;
  /** How many scheduled snapshots are kept. */
  readonly keep: number;
}

export interface SnapshotListing extends Page<SnapshotSummary> {
  readonly schedule: SnapshotPlan | null;
  readonly canCreate: boolean;
  /** May restore and delete snapshots, and change the schedule. */
  readonly canManage: boolean;
}

export interface SnapshotDifference {
  readonly kind: 'created' | 'modified' | 'deleted' | 'renamed';
  readonly key: string;
  /** The new name after a rename. */
  readonly to: string | null;
}

export type SnapshotAction =
  | { readonly action: 'create'; readonly name?: string | undefined }
  | { readonly action: 'delete'; readonly name: string }
  | { readonly action: 'restore'; readonly name: string; readonly prefix: string }
  | { readonly action: 'schedule'; readonly schedule: SnapshotPlan | null };

/** The snapshots that one access key can reach. Each method checks its rights. */
export interface SnapshotSource {
  list(bucket: string, cursor: string | undefined): Promise<SnapshotListing>;
  /** What has changed in the bucket since the snapshot. */
  diff(bucket: string, name: string, cursor: string | undefined): Promise<Page<SnapshotDifference>>;
  /** Resolves to a sentence that says what happened. */
  act(bucket: string, action: SnapshotAction): Promise<string>;
}
