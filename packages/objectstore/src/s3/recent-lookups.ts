/**
 * Lets a PutObject of up to 1 MiB do without its lookup. It is authorized by the access key and the
 * bucket that an earlier one has found, and its commit confirms that neither has changed
 * (spec: O-36). No refusal is ever based on them: the request then begins again, with a lookup
 * (spec: O-36a).
 */
import { GROUP_LEVEL, type OmQueries } from '../rpc/api/om-api.js';
import type { ResultOf } from '../rpc/control/service.js';
import { lengthHeaderOf } from './body/payload.js';
import { WHOLE_BODY_BYTES } from './body/whole-body.js';
import type { S3Request } from './http/request.js';
import type { Route } from './routes.js';

export type Found = ResultOf<OmQueries, 'lookup'>;

const MAX_ENTRIES = 1024;

/** The name under which the lookup of a request is kept. Undefined if it needs its own. */
export function recentNameOf(route: Route, { headers, bucket }: S3Request, accessKeyId = '') {
  if (route.name !== 'PutObject' || route.needs !== undefined) return undefined;
  // The body is kept, in case the request begins again.
  const isWhole = Number(headers.get(lengthHeaderOf(headers))) <= WHOLE_BODY_BYTES;
  // Both names may have any characters, so the length marks where the first one ends.
  return isWhole && !headers.has('expect')
    ? `${bucket?.length} ${bucket}${accessKeyId}`
    : undefined;
}

export class RecentLookups {
  readonly #entries = new Map<string, Found>();

  get(name: string): Found | undefined {
    return this.#entries.get(name);
  }

  /** For a lookup by which a PutObject has succeeded. */
  remember(name: string, found: Found): void {
    // The end of an upgrade changes no revision, so an earlier level would be remembered for ever.
    if (found.revision === undefined || (found.level ?? 1) < GROUP_LEVEL) return;
    if (this.#entries.size >= MAX_ENTRIES) this.#entries.clear();
    this.#entries.set(name, found);
  }

  forget(name: string): void {
    this.#entries.delete(name);
  }
}
