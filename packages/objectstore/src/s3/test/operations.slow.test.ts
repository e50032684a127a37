/**
 * Generated from `OPERATIONS`: each action with each of its condition keys, as an Allow and as a
 * Deny, is tried on a real store and compared with `explain` (S3-72a).
 */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { ACTIONS, type Action } from '../../model/access/actions.js';
import type { ActionKey, COMMON_KEYS } from '../../model/access/condition-keys.js';
import {
  type Need,
  needsOf,
  OPERATION_NAMES,
  type Operation,
} from '../../model/access/operations.js';
import { assumeRole, CLIENT, startProvider } from '../../om/sign-in/provider.test-support.js';
import { HttpClient, outcome } from './http-client.test-support.js';
import {
  BODY,
  BROWSER,
  customerKey,
  DAY_MS,
  type Scene,
  SSE,
  sampleOf,
  sendSample,
  usesObject,
  wasAllowed,
} from './operation-samples.test-support.js';
import { policyOf } from './rules/access.test-support.js';
import { startTestStore } from './store.test-support.js';

const store = await startTestStore();
after(() => store.close());
const { alice: owner, om } = store;
await store.createKey({ user: 'carol' });
const real = (await store.bucket({ 'x-amz-bucket-object-lock-enabled': 'true' })).slice(1);
const ref = { volume: 's3v', bucket: real };
await om.call('createLink', { ...ref, bucket: 'link', owner: 'alice', source: ref });
const KEY = { id: 'BOB', secret: 'secret-of-bob', user: 'bob' };
const client = new HttpClient(store.port, { accessKeyId: KEY.id, secretAccessKey: KEY.secret });

const idp = await startProvider();
after(idp.close);
const CLAIMS = {
  sub: 'job',
  iss: idp.issuer,
  aud: 'store',
  email: 'job@a.example',
  preferred_username: 'job',
  groups: 'tried',
};
await om.call('putProvider', {
  provider: { ...CLIENT, name: 'ci', configUrl: idp.configUrl, claim: 'groups' },
});
await om.call('putPolicy', { name: 'tried', text: '{}' });
const job = await assumeRole(store.port, await idp.sign(CLAIMS));

/** It has all that a read can show, and a retention that a change must bypass. */
async function putObject(key: string, more = {}): Promise<string> {
  const { headers } = await owner.put(`/${real}/${key}`, BODY, {
    'x-amz-tagging': 'Team=red',
    'x-amz-object-lock-mode': 'GOVERNANCE',
    'x-amz-object-lock-retain-until-date': new Date(Date.now() + 9 * DAY_MS).toISOString(),
    'x-amz-object-lock-legal-hold': 'OFF',
    ...more,
  });
  return `${headers['x-amz-version-id']}`;
}
await putObject('old');
await store.client.snapshots.create(real, { name: 'one' });

/** What is true of every request. The values are patterns, and `explain` gets them as they are. */
function commonValues(
  operation: Operation,
  { action }: Need,
  { holder }: Case,
): Record<string, string> {
  const isForm = operation === 'PostObject';
  const values: Record<Exclude<(typeof COMMON_KEYS)[number], `jwt:${string}`>, string | false> = {
    'aws:username': 'bob',
    'aws:userid': 'bob',
    'aws:PrincipalAccount': 'bob',
    'aws:PrincipalArn': 'arn:aws:iam:::user/bob',
    'aws:PrincipalType': 'User',
    'aws:PrincipalIsAWSService': 'false',
    'aws:ResourceAccount': ACTIONS[action].of !== 'service' && '?*',
    's3:ResourceAccount': ACTIONS[action].of !== 'service' && '?*',
    'aws:CurrentTime': '2*Z',
    'aws:EpochTime': '?*',
    'aws:SourceIp': '127.0.0.1',
    'aws:SecureTransport': 'false',
    'aws:Referer': BROWSER.referer,
    'aws:UserAgent': BROWSER['user-agent'],
    's3:authType': isForm ? 'POST' : 'REST-HEADER',
    's3:signatureversion': 'AWS4-HMAC-SHA256',
    's3:signatureAge': '?*',
    's3:x-amz-content-sha256': !isForm && '?*',
  };
  if (holder === 'token')
    return Object.fromEntries(Object.entries(CLAIMS).map(([name, one]) => [`jwt:${name}`, one]));
  return Object.fromEntries(
    Object.entries(values).flatMap(([key, one]) => (one ? [[key, one]] : [])),
  );
}

interface Case {
  readonly effect: 'Allow' | 'Deny';
  /** With `token`, the caller is the session of a provider's user, which has a named policy. */
  readonly holder: 'key' | 'bucket' | 'token';
  readonly route: 'direct' | 'link' | 'snapshot';
  /** Default: all the keys that every action has. */
  readonly key?: ActionKey;
  /** The condition is made to fail. */
  readonly isOther?: boolean;
}

let hasKeyPolicy = true;

/** Bob may do everything else, so that only this statement decides. */
async function storePolicy({ effect, holder }: Case, action: Action, StringLike: object) {
  const base = { Resource: '*', ...(holder === 'bucket' && { Principal: { AWS: 'bob' } }) };
  const others = effect === 'Allow' ? { NotAction: `s3:${action}` } : { Action: 's3:*' };
  const policy = policyOf(
    { ...base, Effect: 'Allow', ...others },
    { ...base, Effect: effect, Action: `s3:${action}`, Condition: { StringLike } },
  );
  if (holder === 'token') return await om.call('putPolicy', { name: 'tried', text: policy });
  if (holder === 'bucket') await om.call('updateBucket', { ...ref, set: { policy } });
  else if (!hasKeyPolicy) await om.call('updateBucket', { ...ref, unset: ['policy'] });
  if (holder === 'key' || hasKeyPolicy) {
    const key = holder === 'key' ? { ...KEY, policy } : KEY;
    await om.call('createAccessKey', { key, replaces: true });
  }
  hasKeyPolicy = holder === 'key';
}

async function sceneOf(operation: Operation, { action }: Need, one: Case): Promise<Scene> {
  const bucket = one.route === 'link' ? 'link' : real;
  if (one.route === 'snapshot') return { bucket, key: '.snapshot/one/old', versionId: undefined };
  if (!usesObject(operation)) return { bucket, key: 'new', versionId: undefined };
  const isEncrypted = one.key === `s3:${SSE}-customer-algorithm` && action.startsWith('Get');
  const versionId = await putObject('k', isEncrypted ? customerKey() : {});
  const namesVersion = /Version|Bypass/.test(action) || one.key === 's3:VersionId';
  return { bucket, key: 'k', versionId: namesVersion ? versionId : undefined };
}

/** Returns what is wrong, if anything. */
async function tryCase(operation: Operation, need: Need, one: Case): Promise<string[]> {
  const { action, when } = need;
  const scene = await sceneOf(operation, need, one);
  const sample = one.key && sampleOf(one.key, scene, `${real}/k`);
  if (one.key && !sample) return [];
  const isPart = /^(CreateMultipartUpload|UploadPart)/.test(operation);
  const value = one.key === 's3:ObjectCreationOperation' ? `${!isPart}` : sample?.value;
  const context = one.key
    ? { [one.key.replace(/\/$/, '/Team')]: `${value}` }
    : commonValues(operation, need, one);
  await storePolicy(one, action, { ...context, ...(one.isOther && { 'aws:Referer': 'other' }) });
  const { of } = ACTIONS[action];
  const isNew = operation.includes('Copy') && action.startsWith('Put');
  const explained = await store.client.admin.explain({
    accessKeyId: one.holder === 'token' ? 'oidc:ci:job' : KEY.id,
    action,
    ...(of !== 'service' && { bucket: scene.bucket }),
    ...(of === 'object' && { key: isNew ? 'new' : scene.key }),
    context: { ...context, ...(scene.versionId && { 's3:VersionId': scene.versionId }) },
  });
  const response = await sendSample(
    { client: one.holder === 'token' ? job.client : client, owner },
    [operation, need],
    scene,
    sample ?? {},
  );
  const isAllowed = wasAllowed(need, response);
  const applies = one.effect === 'Allow' ? !one.isOther : one.isOther === true;
  // Bob has the action that implies this one.
  const expected = applies || (one.effect === 'Allow' && 'impliedBy' in ACTIONS[action]);
  const isOnlyDenied = one.effect === 'Allow' && when?.endsWith('only as a Deny');
  const isRight = isAllowed === (expected || isOnlyDenied === true) && response.status < 500;
  if (isRight && explained.isAllowed === expected) return [];
  const reply = `${outcome(response)} ${response.text.slice(0, 300)}`;
  return [`${action} ${JSON.stringify(one)}: ${reply}; explain: ${explained.reason}`];
}

function casesOf(operation: Operation, { action, keys }: Need): Case[] {
  const { of, isWrite } = ACTIONS[action];
  const isOfBucket = of !== 'service' && operation !== 'CreateBucket';
  const isInSnapshots = usesObject(operation) && !isWrite && !action.includes('Version');
  return (isOfBucket ? (['key', 'bucket'] as const) : (['key'] as const)).flatMap((holder) =>
    (['Allow', 'Deny'] as const).flatMap((effect): Case[] => {
      const base = { holder, effect, route: 'direct' } as const;
      const tag = keys.filter((key) => key === 's3:ExistingObjectTag/' && isInSnapshots);
      // A link itself could be deleted.
      const hasLink = isOfBucket && operation !== 'DeleteBucket';
      return [
        base,
        { ...base, isOther: true },
        ...keys.map((key) => ({ ...base, key })),
        ...(hasLink ? [{ ...base, route: 'link' } as const] : []),
        ...tag.map((key) => ({ ...base, key, route: 'snapshot' }) as const),
      ];
    }),
  );
}

/** A missing Allow is not among them: read as at MinIO, other actions stand in for several. */
const OF_TOKEN = [{ effect: 'Allow' }, { effect: 'Deny' }, { effect: 'Deny', isOther: true }].map(
  (one) => ({ ...one, holder: 'token', route: 'direct' }),
);

for (const operation of OPERATION_NAMES) {
  test(`${operation} obeys each of its actions and keys, as explain says`, async () => {
    const faults: string[] = [];
    for (const need of needsOf(operation)) {
      for (const one of [...casesOf(operation, need), ...OF_TOKEN])
        faults.push(...(await tryCase(operation, need, one)));
    }
    assert.deepEqual(faults, []);
  });
}
