import { isStoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import type { CallOptions } from '../../rpc/control/service.js';

/** No listing shows a bucket that is being imported, although it takes space and a name. */
export async function importFindings(om: OmClient, options: CallOptions): Promise<Finding[]> {
  const { items } = await om.call('listImports', { limit: 2 }, options).catch((error) => {
    // Release 0.2.0 lacks the method, and an OM that does not reply has a finding of its own.
    if (!isStoreError(error)) throw error;
    return { items: [] };
  });
  const bucket = items[0]?.bucket;
  if (bucket === undefined) return [];
  const which = items.length > 1 ? `${bucket} and of other buckets` : bucket;
  const what = `The import of ${which} from MinIO is not finished, and its copies stay hidden`;
  const next =
    'Unless it is running, repeat `kontiki-objectstore import-minio`, or free the space and the ' +
    'names with its --discard';
  return [finding('ImportUnfinished', { bucket }, what, next)];
}
