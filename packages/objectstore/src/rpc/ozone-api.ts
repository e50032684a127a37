/** The methods of the OM that only Ozone's clients need. The commands need level 2. */
import type { AclEntry, BucketName, Pairs } from '../model/namespace.js';
import type { Empty } from './service.js';

/** A volume, a bucket of it, or a key or a prefix in that. Links are followed. */
export interface AclHolder {
  readonly volume: string;
  readonly bucket?: string;
  readonly key?: string;
  /** `key` is a prefix that ends with a slash, and need not exist. */
  readonly isPrefix?: boolean;
}

export interface OzoneCommands {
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
}

export interface OzoneQueries {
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
