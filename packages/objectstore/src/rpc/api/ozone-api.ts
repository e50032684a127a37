/** The methods of the OM that only Ozone's clients need. The commands need level 2. */
import type { AclEntry, BucketName, Pairs } from '../../model/namespace.js';
import type { Empty } from '../control/service.js';
import type { Conditions, WrittenData } from './om-api.js';

/** A volume, a bucket of it, or a key or a prefix in that. Links are followed. */
export interface AclHolder {
  readonly volume: string;
  readonly bucket?: string;
  readonly key?: string;
  /** `key` is a prefix that ends with a slash, and need not exist. */
  readonly isPrefix?: boolean;
}

/**
 * The detail `lease` of a `PreconditionFailed`: the file is open, its writer was active a moment
 * ago, or its lease is being recovered.
 */
export type LeaseRefusal = 'open' | 'fresh' | 'recovering';

export interface OzoneCommands {
  /**
   * Makes a file visible while it stays open. Its last block may grow afterwards. `commitKey`
   * closes it.
   */
  syncFile(args: BucketName & { key: string; data: WrittenData; conditions?: Conditions }): Empty;
  /**
   * Takes a synced file from its writer, and closes it with all that was synced. `openId` is absent
   * if it was closed already.
   */
  recoverLease(args: BucketName & { key: string; force?: boolean }): { openId?: number };
  /** What is absent stays as it is. `null` clears a quota. */
  updateVolume(args: {
    volume: string;
    owner?: string;
    quota?: { bytes?: number | null; keys?: number | null };
  }): { isChanged: boolean };
  /** Refused for a link. */
  setBucketOwner(args: BucketName & { owner: string }): { isChanged: boolean };
  /** The source need not exist. `deleteBucket` removes the link. */
  createLink(args: BucketName & { source: BucketName; owner: string; metadata?: Pairs }): Empty;
  /** `add` and `remove` change the rights of the entries with the same type, name and scope. */
  changeAcl(args: AclHolder & { how: 'add' | 'remove' | 'set'; entries: readonly AclEntry[] }): {
    isChanged: boolean;
  };
}

export interface OpenFile extends BucketName {
  readonly openId: number;
  readonly key: string;
  readonly owner: string;
  readonly openedMs: number;
  /** The id of its directory, or of the bucket. */
  readonly parentId: number;
  /** Present once it is synced. */
  readonly syncedBytes?: number;
}

export interface OzoneQueries {
  /** Of a synced file: the containers of the blocks that it was given last. */
  getRecentContainers(args: { openId: number }): { containerIds?: readonly number[] };
  getAcl(args: AclHolder): { entries: readonly AclEntry[] };
  /** The files that Ozone's clients are writing, oldest first. `total` counts all open keys. */
  listOpenFiles(args: {
    within?: BucketName & { prefix: string };
    after?: number;
    limit: number;
  }): {
    items: readonly OpenFile[];
    isTruncated: boolean;
    total: number;
  };
}
