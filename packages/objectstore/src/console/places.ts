/** Where a user can begin who may not list buckets, or not the top of a bucket. */
import type { Place } from 'kontiki-console';
import { fixedStartOf } from '../model/access/patterns.js';
import { grantingPolicies, limitingPolicies } from '../model/access/principal.js';
import { valuesOf } from '../model/access/request-values.js';
import { isStoreError } from '../model/errors.js';
import { type Authorizer, listingValues } from './authorizer.js';

/** Each takes a lookup. */
const MAX_PLACES = 50;
/** The size of the page that the browser asks for. */
const KEYS_PER_PAGE = 100;

/** As `BUCKET/FOLDER`. A wildcard in a bucket's name gives none, since that would list buckets. */
function namedPaths({ key }: Authorizer): string[] {
  const values = valuesOf({ principal: key, action: 'ListBucket' });
  const paths = [...grantingPolicies(key), ...limitingPolicies(key)]
    .flatMap(([, policy]) => policy)
    .flatMap(({ isDeny, isNotResource, resources }) => (isDeny || isNotResource ? [] : resources))
    .map((pattern) => fixedStartOf(pattern, values))
    .map(({ text, isWhole }) => (isWhole && !text.includes('/') ? `${text}/` : text))
    .map((text) => text.slice(0, text.lastIndexOf('/') + 1));
  return [...new Set([...paths, ...(key.buckets ?? []).map((bucket) => `${bucket}/`)])].sort();
}

/** What the key's policies name and let it list, in the buckets that begin with `search`. */
export async function placesOf(access: Authorizer, search: string): Promise<Place[]> {
  const named = namedPaths(access).flatMap((path) => {
    const [, bucket, prefix = ''] = /^([a-z0-9.-]{3,63})\/(.*)$/s.exec(path) ?? [];
    return bucket?.startsWith(search) ? { bucket, prefix } : [];
  });
  const ifListable = async (place: Place): Promise<Place[]> => {
    try {
      await access.open('ListBucket', place, listingValues(place.prefix, KEYS_PER_PAGE, '/'));
      return [place];
    } catch (error) {
      if (isStoreError(error, 'AccessDenied', 'NoSuchBucket')) return [];
      throw error;
    }
  };
  return (await Promise.all(named.slice(0, MAX_PLACES).map(ifListable))).flat();
}
