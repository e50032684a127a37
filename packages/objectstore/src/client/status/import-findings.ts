import { isStoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { counted } from '../../model/text.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import type { CallOptions } from '../../rpc/control/service.js';
import { DEFERRED } from '../../rpc/om/imports.js';
import { PAGE_SIZE } from '../pages.js';

/** An earlier release lacks the methods, and an OM that does not reply has a finding of its own. */
function noItems(error: unknown): { items: [] } {
  if (!isStoreError(error)) throw error;
  return { items: [] };
}

const named = (bucket: string, hasOthers: boolean): string =>
  `the bucket ${bucket}${hasOthers ? ' and of others' : ''}`;

export async function importFindings(om: OmClient, options: CallOptions): Promise<Finding[]> {
  return (await Promise.all([unfinished(om, options), unsettled(om, options)])).flat();
}

/** The log of an import is long gone when somebody wants the space of MinIO's files. */
async function unsettled(om: OmClient, options: CallOptions): Promise<Finding[]> {
  const { items } = await om.call('listOpenImports', { limit: PAGE_SIZE }, options).catch(noItems);
  const keep =
    "Keep MinIO's files, and run `kontiki-objectstore import-minio --verify` with its drives";
  const findings: Finding[] = [];
  const [bucket, other] = items.flatMap(({ subject, lost }) => (lost ? [] : subject));
  if (bucket !== undefined) {
    const which = named(bucket, other !== undefined);
    const what = `The import of ${which} was not compared with MinIO's drives`;
    findings.push(finding('ImportUnverified', { bucket }, what, keep));
  }
  const losses = items.flatMap(({ lost }) => lost ?? []);
  if (losses.length > 0) {
    const count = losses.reduce((sum, one) => sum + one.count, 0);
    const names = losses
      .flatMap((one) => one.names)
      .slice(0, 3)
      .map((one) => JSON.stringify(one));
    const examples = names.length > 0 ? `, such as ${names.join(', ')}` : '';
    const what = `The import from MinIO lacks ${counted(count, 'item')}${examples}`;
    const next = `${keep}. Bring what you need, and then run \`import-minio --accept\``;
    findings.push(finding('ImportIncomplete', {}, what, next));
  }
  return findings;
}

/** No listing shows a bucket that is being imported, although it takes space and a name. */
async function unfinished(om: OmClient, options: CallOptions): Promise<Finding[]> {
  const { items } = await om.call('listImports', { limit: PAGE_SIZE }, options).catch(noItems);
  const begun = items.filter(({ fingerprint }) => fingerprint !== DEFERRED);
  const bucket = (begun[0] ?? items[0])?.bucket;
  if (bucket === undefined) return [];
  const which = named(bucket, items.length > 1);
  if (begun.length === 0) {
    const next = "Keep MinIO's files, and run `kontiki-objectstore import-minio` with its drives";
    return [finding('ImportUnfinished', { bucket }, `The import of ${which} has not begun`, next)];
  }
  const what = `The import of ${which} from MinIO is not finished, and its copies stay hidden`;
  const next =
    'Unless it is running, repeat `kontiki-objectstore import-minio`, or free the space and the ' +
    'names with its --discard';
  return [finding('ImportUnfinished', { bucket }, what, next)];
}
