import type { VirtualFileSystem } from 'kontiki';
import type { SiteAccess } from '../../rpc/api/site-api.js';
import { FolderTarget } from './folder-target.js';
import { locationOf } from './location.js';
import type { Requests } from './s3-connection.js';
import type { Target } from './target.js';

export type OpenTarget = (access: SiteAccess) => Promise<Target>;

/** The machine's way to other services, with its proxy and its authorities. */
export interface Network extends Requests {
  /** The same, which also trusts these certificates. */
  trusting(ca: string): Requests;
}

/** Opens folders of this file system, and buckets over this network. */
export function targetOpener(fs: VirtualFileSystem, network: Network): OpenTarget {
  return async (access) => {
    const location = locationOf(access);
    if (location.kind === 'folder') return new FolderTarget(fs, location.url);
    const { S3Connection } = await import('./s3-connection.js');
    const { S3Target } = await import('./s3-target.js');
    const requests = access.ca === undefined ? network : network.trusting(access.ca);
    return new S3Target(new S3Connection(requests, location, access), location);
  };
}
