/**
 * Rewrites a bucket's policy so that it means here what it meant at MinIO. There it binds only
 * requests without credentials, and its actions are read as `minio-policy.ts` describes. Its
 * resources are read as here: `BUCKET/*` does not cover the bucket. Most need no change.
 */
import { parseMinioPolicy } from '../model/access/minio-policy.js';
import { parseNewPolicy } from '../model/access/new-policies.js';
import { parsePolicy } from '../model/access/policy.js';
import { type Fields, fieldsOf, parseJson } from './drives/values.js';
import { withoutIdleActions } from './idle-actions.js';
import { unreadable } from './report.js';

const ANONYMOUS = { 'aws:PrincipalType': ['Anonymous'] };

const BY_RELEASE =
  "its policy has s3:GetObjectVersion without s3:GetObject, which MinIO's releases read " +
  'differently. Here that allows no download, and a Deny stops all. Check what should be public';

/** Undefined if it allows nothing. Throws if it cannot be kept. */
export function policyFromMinio(
  bytes: Buffer,
  bucket: string,
  note?: (text: string) => void,
): string | undefined {
  const document = fieldsOf(parseJson(bytes), 'the policy');
  const given = [document['Statement'] ?? []].flat().map((one) => fieldsOf(one, 'a statement'));
  // A statement about named users had no effect, and would have one here.
  const ofAnyone = given.filter(({ Principal }) => JSON.stringify(Principal)?.includes('"*"'));
  if (ofAnyone.some(dependsOnRelease)) note?.(BY_RELEASE);
  const inForce = withoutIdleActions(ofAnyone, 'bucket');
  if (!inForce.some(({ Effect }) => Effect === 'Allow')) return undefined;
  const textOf = (Statement: readonly Fields[]): string =>
    JSON.stringify({ ...document, Version: '2012-10-17', Statement });
  const widenedOnes = inForce.map((one) => widen(one, textOf([one]), bucket));
  // A Deny must not lock out the users, and without it the Allow must not hold for them either.
  const hasDeny = inForce.some(({ Effect }) => Effect === 'Deny');
  const text = textOf(hasDeny ? widenedOnes.map(forAnonymous) : widenedOnes);
  parseNewPolicy(text, bucket);
  return text;
}

/** Later releases take `s3:GetObjectVersion` for `s3:GetObject`, and the drives name no release. */
function dependsOnRelease(statement: Fields): boolean {
  const text = JSON.stringify({ Version: '2012-10-17', Statement: [statement] });
  return parseMinioPolicy(text).written.some(
    ({ actions }) => actions.has('GetObjectVersion') && !actions.has('GetObject'),
  );
}

function widen(given: Fields, text: string, bucket: string): Fields {
  const [here] = parsePolicy(text, bucket);
  const [atMinio] = parseMinioPolicy(text).statements;
  if (here === undefined || atMinio === undefined) return given;
  const [more, fewer] = here.isDeny ? [atMinio, here] : [here, atMinio];
  const actions = [...more.actions].filter((one) => !fewer.actions.has(one));
  if (actions.length === 0) return given;
  if (!here.isDeny || given['Action'] === undefined) {
    throw unreadable('one of its statements would allow more here than at MinIO');
  }
  return { ...given, Action: [given['Action'], actions.map((one) => `s3:${one}`)].flat() };
}

function forAnonymous(statement: Fields): Fields {
  const conditions = fieldsOf(statement['Condition'] ?? {}, 'a Condition');
  const equals = fieldsOf(conditions['StringEquals'] ?? {}, 'a Condition');
  if (Object.keys(equals).some((name) => name.toLowerCase() === 'aws:principaltype')) {
    throw unreadable('it has a condition on the type of the caller');
  }
  return { ...statement, Condition: { ...conditions, StringEquals: { ...equals, ...ANONYMOUS } } };
}
