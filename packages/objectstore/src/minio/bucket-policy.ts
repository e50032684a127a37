/**
 * Rewrites a bucket's policy so that it means here what it meant at MinIO. There it binds only
 * requests without credentials, and is read as `minio-policy.ts` describes. Most need no change.
 */
import { ACTIONS } from '../model/access/actions.js';
import { parseMinioPolicy } from '../model/access/minio-policy.js';
import { parseNewPolicy } from '../model/access/new-policies.js';
import { matches, widened } from '../model/access/patterns.js';
import { ARN, parsePolicy, resourcesFor, type Statement } from '../model/access/policy.js';
import { type Fields, fieldsOf, parseJson } from './drives/values.js';
import { withoutIdleActions } from './idle-actions.js';
import { unreadable } from './report.js';

const ANONYMOUS = { 'aws:PrincipalType': ['Anonymous'] };

/** Undefined if it allows nothing. Throws if it cannot be kept. */
export function policyFromMinio(bytes: Buffer, bucket: string): string | undefined {
  const document = fieldsOf(parseJson(bytes), 'the policy');
  const given = [document['Statement'] ?? []].flat().map((one) => fieldsOf(one, 'a statement'));
  // A statement about named users had no effect, and would have one here.
  const ofAnyone = given.filter(({ Principal }) => JSON.stringify(Principal)?.includes('"*"'));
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

function widen(given: Fields, text: string, bucket: string): Fields {
  const [here] = parsePolicy(text, bucket);
  const [atMinio] = parseMinioPolicy(text).statements;
  if (here === undefined || atMinio === undefined) return given;
  const coversBucket = (statement: Statement): boolean =>
    [...statement.actions].some((action) => ACTIONS[action].of === 'bucket') &&
    resourcesFor(statement, 'ListBucket').some((one) => matches(widened(one), bucket)) !==
      statement.isNotResource;
  // MinIO does not let `BUCKET/*` allow anyone to list, and a Deny is better too wide than too
  // narrow.
  const isSame =
    coversBucket(atMinio) === coversBucket(here) || !(here.isDeny || here.isNotResource);
  const resources = isSame ? [] : [ARN + bucket];
  const [more, fewer] = here.isDeny ? [atMinio, here] : [here, atMinio];
  const actions = [...more.actions].filter((one) => !fewer.actions.has(one));
  const canAdd =
    (resources.length === 0 || (!here.isNotResource && coversBucket(atMinio))) &&
    (actions.length === 0 || (here.isDeny && given['Action'] !== undefined));
  if (!canAdd) throw unreadable('one of its statements would allow more here than at MinIO');
  return {
    ...given,
    ...(resources.length > 0 && { Resource: [given['Resource'], resources].flat() }),
    ...(actions.length > 0 && {
      Action: [given['Action'], actions.map((one) => `s3:${one}`)].flat(),
    }),
  };
}

function forAnonymous(statement: Fields): Fields {
  const conditions = fieldsOf(statement['Condition'] ?? {}, 'a Condition');
  const equals = fieldsOf(conditions['StringEquals'] ?? {}, 'a Condition');
  if (Object.keys(equals).some((name) => name.toLowerCase() === 'aws:principaltype')) {
    throw unreadable('it has a condition on the type of the caller');
  }
  return { ...statement, Condition: { ...conditions, StringEquals: { ...equals, ...ANONYMOUS } } };
}
