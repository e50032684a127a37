/** The findings about the copy at another site. */
import type { Catalogue } from './entry.js';

export const SITE_FINDINGS = {
  SiteFailing: {
    severity: 'warning',
    fields: [],
    meaning: 'The last round of the copy, or of a standby, has failed. The next round tries again.',
    remedy: 'Deal with the cause that the finding names.',
    guides: ['site'],
  },
  SiteBehind: {
    severity: 'warning',
    fields: [],
    meaning:
      'A change has waited for ten intervals, and at least ten minutes, to reach the copy or the ' +
      'standby. A first copy that makes progress stays at this warning however long it takes.',
    remedy: 'Deal with the cause that the finding names. If it names none, the link is too slow.',
    guides: ['site'],
  },
  SiteFarBehind: {
    severity: 'error',
    fields: [],
    meaning: 'The copy or the standby has been behind for a day more than `SiteBehind` allows.',
    remedy: 'Deal with the cause that the finding names. If it names none, the link is too slow.',
    guides: ['site'],
  },
  SiteLacksObjects: {
    severity: 'error',
    fields: [],
    meaning:
      'The last point lacks the bytes of some objects, because the primary could not read them. ' +
      'On a standby, their files at the target may also be damaged.',
    remedy: 'Make the objects readable at the primary, or delete them there.',
    guides: ['site'],
  },
  SiteDamaged: {
    severity: 'error',
    fields: [],
    meaning:
      'Files that kept points need are missing or corrupt. The finding ends when those points ' +
      'have expired.',
    remedy: 'Find out what has changed the target. `site verify` names the points and the keys.',
    guides: ['site'],
  },
  SiteLockBehind: {
    severity: 'warning',
    fields: [],
    meaning: 'Some files that the last point needs are locked for less than `--keep`.',
    remedy: 'Allow the access key `s3:PutObjectRetention`, and wait for the next base.',
    guides: ['site'],
  },
  SiteDetached: {
    severity: 'warning',
    fields: [],
    meaning: 'The store was promoted with `--detach`. It keeps no copy, and sends no events.',
    remedy: 'Nothing during a drill. `site remove` or `site set` makes it an ordinary store.',
    guides: ['site'],
  },
  SiteRetired: {
    severity: 'warning',
    fields: [],
    meaning: 'The store is read-only, because it has handed over or another store was promoted.',
    remedy: 'Run `site follow` to make it a standby, or `site promote` to make it the primary.',
    guides: ['standby'],
  },
} as const satisfies Catalogue;
