/**
 * The copy at another site. The OM's leader writes its changed rows and new blocks, as encrypted
 * files that never change, to a folder or a bucket. Another store can follow those files.
 *
 *   targets/  where the files are: a folder or an S3 service
 *   format/   what the files are called and hold, and how the rows of a point are read
 *   send/     the primary: points, packs, verification and expiry
 *   follow/   the standby: fetching, staging and applying a point
 *   offline/  what needs no store: listing, verifying, and writing objects to plain files
 */
import { isWithin } from 'kontiki/internal';
import { withNextStep } from '../model/errors.js';
import type { SiteService } from '../om/site/host.js';
import { parseProbe } from './jobs.js';
import { Leader } from './leader.js';
import { readProbe } from './probe.js';
import type { SetUpDependencies } from './set-up.js';
import { locationOf } from './targets/location.js';

export interface SiteServiceOptions extends SetUpDependencies {
  /** The node's directory and its disks. */
  readonly ownFolders: readonly string[];
  readonly signal: AbortSignal;
}

export function siteService(options: SiteServiceOptions): SiteService {
  const { runtime, signal, ownFolders } = options;
  const openTarget: SetUpDependencies['openTarget'] = async (access) => {
    const { kind, url } = locationOf(access);
    const own =
      kind === 'folder' && ownFolders.find((one) => isWithin(url, one) || isWithin(one, url));
    if (!own) return await options.openTarget(access);
    const problem = `the folder ${url} overlaps with ${own}, which belongs to the store itself`;
    throw withNextStep('InvalidConfiguration', problem, 'Name storage at another site');
  };
  return {
    lead: (host) => new Leader(host, { ...options, openTarget }),
    async probe(args) {
      const { access, file } = parseProbe(args);
      const target = await openTarget(access);
      await readProbe({ target, access, runtime, signal }, file);
      return {};
    },
  };
}
