/**
 * MinIO asks for the plain action also when a request names a version. An `Allow` of only the
 * action for versions had no effect there, and would have one here (spec: O-100g).
 */
import type { Action } from '../model/access/actions.js';
import { parseMinioPolicy } from '../model/access/minio-policy.js';
import { type Fields, fieldsOf } from './drives/values.js';
import { unreadable } from './report.js';

const OF_KEYS: readonly Action[] = [
  'DeleteObjectVersion',
  'GetObjectVersionTagging',
  'PutObjectVersionTagging',
  'DeleteObjectVersionTagging',
];
/** In the policy of a bucket, only later releases let this one allow a download. */
const OF_BUCKETS: readonly Action[] = [...OF_KEYS, 'GetObjectVersion'];

/** The statements of a policy without such actions. One that has no other action goes. */
export function withoutIdleActions(statements: unknown, of: 'key' | 'bucket'): Fields[] {
  const idleIn = (statement: Fields): string[] => {
    const text = JSON.stringify({ Version: '2012-10-17', Statement: [statement] });
    const [parsed] = parseMinioPolicy(text).written;
    // A `NotAction` is read as MinIO reads it.
    if (parsed === undefined || parsed.isDeny || statement['NotAction']) return [];
    const { actions } = parsed;
    return (of === 'key' ? OF_KEYS : OF_BUCKETS)
      .filter((one) => actions.has(one) && !actions.has(one.replace('Version', '') as Action))
      .map((one) => `s3:${one}`);
  };
  return [statements ?? []].flat().flatMap<Fields>((given) => {
    const statement = fieldsOf(given, 'a statement');
    const idle = idleIn(statement);
    if (idle.length === 0) return statement;
    const Action = [statement['Action']].flat().filter((one) => !idle.includes(`${one}`));
    if (Action.length === 0) return [];
    if (idleIn({ ...statement, Action }).length === 0) return { ...statement, Action };
    throw unreadable(`one of its statements would allow ${idle[0]} here, and did not at MinIO`);
  });
}
