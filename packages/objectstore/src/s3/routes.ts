/** Chooses the operation of a request. A request that fits none exactly is refused. */
import { ACTIONS, type Action } from '../model/access/actions.js';
import { refuseBody } from './body/transfer.js';
import type { BucketCall, Call } from './call.js';
import { checkInputs } from './check-inputs.js';
import { notImplemented, S3Error } from './errors.js';
import type { Reply } from './http/reply.js';
import { checkKey, type S3Request, versionIdOf } from './http/request.js';
import { INPUTS, type OperationName } from './inputs.js';
import * as acl from './operations/acl.js';
import * as buckets from './operations/buckets.js';
import { completeMultipartUpload } from './operations/complete-upload.js';
import { COPY_SOURCE, copyObject, uploadPartCopy } from './operations/copy.js';
import * as cors from './operations/cors.js';
import { deleteObject, deleteObjects } from './operations/delete-objects.js';
import { getBucketEncryption, putBucketEncryption } from './operations/encryption.js';
import { getObject, getObjectAttributes } from './operations/get-object.js';
import * as lifecycle from './operations/lifecycle.js';
import * as listing from './operations/listing.js';
import * as multipart from './operations/multipart.js';
import * as events from './operations/notifications.js';
import * as lock from './operations/object-lock.js';
import * as ownership from './operations/ownership.js';
import * as policy from './operations/policy.js';
import { postObject } from './operations/post-object.js';
import { putObject } from './operations/put-object.js';
import * as tagging from './operations/tagging.js';
import { UNSET_SETTINGS } from './operations/unset-settings.js';
import { UNSUPPORTED_SUBRESOURCES } from './unsupported.js';

/** Undefined if the operation has sent the response itself. */
type Run<C> = (call: C) => Reply | Promise<Reply | undefined>;

/**
 * What an operation needs of the named key: its description, with its parts, a range, or an upload.
 */
export type Needs = 'object' | 'parts' | 'blocks' | 'upload';

/**
 * With `none`, the bucket need not exist. With `none` and `own`, `run` authorizes the caller,
 * because that takes something from the body.
 */
export type Route = { readonly name: string; readonly needs?: Needs | undefined } & (
  | { readonly action: 'none'; readonly run: Run<Call> }
  | { readonly action: Action | 'own'; readonly run: Run<BucketCall> }
);

type Operation = Route & { readonly name: OperationName };

function on(
  name: OperationName,
  action: Action | 'own',
  run: Run<BucketCall>,
  needs?: Needs,
): Operation {
  if (action === 'own' || !ACTIONS[action].isWrite || INPUTS[name].hasBody)
    return { name, action, run, needs };
  const runWithoutBody: Run<BucketCall> = async (call) => {
    await refuseBody(call, name);
    return await run(call);
  };
  return { name, action, run: runWithoutBody, needs };
}

type Routes = Readonly<Record<string, Operation>>;

/** By method, and subresource if there is one. */
const SERVICE_ROUTES: Routes = {
  GET: { name: 'ListBuckets', action: 'none', run: buckets.listBuckets },
  'GET events': { name: 'ListenNotification', action: 'none', run: events.listenToEvents },
};

const unset = buckets.deleteSetting;

const BUCKET_ROUTES: Routes = {
  PUT: { name: 'CreateBucket', action: 'none', run: buckets.createBucket },
  HEAD: on('HeadBucket', 'ListBucket', buckets.headBucket),
  DELETE: on('DeleteBucket', 'DeleteBucket', buckets.deleteBucket),
  GET: on('ListObjects', 'ListBucket', listing.listObjects),
  POST: on('PostObject', 'own', postObject),
  'GET list-type': on('ListObjectsV2', 'ListBucket', listing.listObjectsV2),
  'GET versions': on('ListObjectVersions', 'ListBucketVersions', listing.listObjectVersions),
  'GET uploads': on(
    'ListMultipartUploads',
    'ListBucketMultipartUploads',
    listing.listMultipartUploads,
  ),
  'POST delete': on('DeleteObjects', 'own', deleteObjects),
  'GET location': on('GetBucketLocation', 'own', buckets.getBucketLocation),
  'GET acl': on('GetBucketAcl', 'GetBucketAcl', acl.getBucketAcl),
  'PUT acl': on('PutBucketAcl', 'PutBucketAcl', acl.putBucketAcl),
  'GET policy': on('GetBucketPolicy', 'GetBucketPolicy', policy.getBucketPolicy),
  'PUT policy': on('PutBucketPolicy', 'PutBucketPolicy', policy.putBucketPolicy),
  'DELETE policy': on('DeleteBucketPolicy', 'DeleteBucketPolicy', unset('policy')),
  'GET policyStatus': on(
    'GetBucketPolicyStatus',
    'GetBucketPolicyStatus',
    policy.getBucketPolicyStatus,
  ),
  'GET publicAccessBlock': on(
    'GetPublicAccessBlock',
    'GetBucketPublicAccessBlock',
    policy.getPublicAccessBlock,
  ),
  'PUT publicAccessBlock': on(
    'PutPublicAccessBlock',
    'PutBucketPublicAccessBlock',
    policy.putPublicAccessBlock,
  ),
  'DELETE publicAccessBlock': on(
    'DeletePublicAccessBlock',
    'PutBucketPublicAccessBlock',
    unset('publicAccessBlock'),
  ),
  'GET versioning': on('GetBucketVersioning', 'GetBucketVersioning', buckets.getBucketVersioning),
  'PUT versioning': on('PutBucketVersioning', 'PutBucketVersioning', buckets.putBucketVersioning),
  'GET tagging': on('GetBucketTagging', 'GetBucketTagging', tagging.getBucketTagging),
  'PUT tagging': on('PutBucketTagging', 'PutBucketTagging', tagging.putBucketTagging),
  'DELETE tagging': on('DeleteBucketTagging', 'PutBucketTagging', unset('tags')),
  'GET cors': on('GetBucketCors', 'GetBucketCORS', cors.getBucketCors),
  'PUT cors': on('PutBucketCors', 'PutBucketCORS', cors.putBucketCors),
  'DELETE cors': on('DeleteBucketCors', 'PutBucketCORS', unset('cors')),
  'GET lifecycle': on(
    'GetBucketLifecycle',
    'GetLifecycleConfiguration',
    lifecycle.getBucketLifecycle,
  ),
  'PUT lifecycle': on(
    'PutBucketLifecycle',
    'PutLifecycleConfiguration',
    lifecycle.putBucketLifecycle,
  ),
  'DELETE lifecycle': on('DeleteBucketLifecycle', 'PutLifecycleConfiguration', unset('lifecycle')),
  'GET ownershipControls': on(
    'GetBucketOwnershipControls',
    'GetBucketOwnershipControls',
    ownership.getOwnershipControls,
  ),
  'PUT ownershipControls': on(
    'PutBucketOwnershipControls',
    'PutBucketOwnershipControls',
    ownership.putOwnershipControls,
  ),
  'DELETE ownershipControls': on(
    'DeleteBucketOwnershipControls',
    'PutBucketOwnershipControls',
    unset('objectOwnership'),
  ),
  'GET object-lock': on(
    'GetObjectLockConfiguration',
    'GetBucketObjectLockConfiguration',
    lock.getObjectLockConfiguration,
  ),
  'PUT object-lock': on(
    'PutObjectLockConfiguration',
    'PutBucketObjectLockConfiguration',
    lock.putObjectLockConfiguration,
  ),
  'GET encryption': on('GetBucketEncryption', 'GetEncryptionConfiguration', getBucketEncryption),
  'PUT encryption': on('PutBucketEncryption', 'PutEncryptionConfiguration', putBucketEncryption),
  'DELETE encryption': on(
    'DeleteBucketEncryption',
    'PutEncryptionConfiguration',
    unset('isEncrypted'),
  ),
  'GET notification': on(
    'GetBucketNotification',
    'GetBucketNotification',
    events.getBucketNotification,
  ),
  'PUT notification': on(
    'PutBucketNotification',
    'PutBucketNotification',
    events.putBucketNotification,
  ),
  'GET events': on('ListenNotification', 'ListenBucketNotification', events.listenToEvents),
  ...Object.fromEntries(
    Object.entries(UNSET_SETTINGS).map(([name, [action, run]]) => [
      `GET ${name}`,
      on('GetUnsetSetting', action, run),
    ]),
  ),
};

const OBJECT_ROUTES: Routes = {
  GET: on('GetObject', 'GetObject', getObject, 'blocks'),
  HEAD: on('HeadObject', 'GetObject', getObject, 'object'),
  PUT: on('PutObject', 'PutObject', putObject),
  DELETE: on('DeleteObject', 'DeleteObject', deleteObject),
  'GET attributes': on('GetObjectAttributes', 'GetObject', getObjectAttributes, 'parts'),
  'GET acl': on('GetObjectAcl', 'GetObjectAcl', acl.getObjectAcl, 'object'),
  'PUT acl': on('PutObjectAcl', 'PutObjectAcl', acl.putObjectAcl, 'object'),
  'GET tagging': on('GetObjectTagging', 'GetObjectTagging', tagging.getObjectTagging, 'object'),
  'PUT tagging': on('PutObjectTagging', 'own', tagging.putObjectTagging, 'object'),
  'DELETE tagging': on(
    'DeleteObjectTagging',
    'DeleteObjectTagging',
    tagging.deleteObjectTagging,
    'object',
  ),
  'GET retention': on(
    'GetObjectRetention',
    'GetObjectRetention',
    lock.getObjectRetention,
    'object',
  ),
  'PUT retention': on('PutObjectRetention', 'own', lock.putObjectRetention, 'object'),
  'GET legal-hold': on(
    'GetObjectLegalHold',
    'GetObjectLegalHold',
    lock.getObjectLegalHold,
    'object',
  ),
  'PUT legal-hold': on('PutObjectLegalHold', 'own', lock.putObjectLegalHold, 'object'),
  'POST uploads': on('CreateMultipartUpload', 'PutObject', multipart.createMultipartUpload),
  'PUT uploadId': on('UploadPart', 'PutObject', multipart.uploadPart, 'upload'),
  'GET uploadId': on('ListParts', 'ListMultipartUploadParts', multipart.listParts),
  'POST uploadId': on('CompleteMultipartUpload', 'PutObject', completeMultipartUpload, 'upload'),
  'DELETE uploadId': on(
    'AbortMultipartUpload',
    'AbortMultipartUpload',
    multipart.abortMultipartUpload,
  ),
};

const CONDITIONAL_PUT = on('PutObject', 'PutObject', putObject, 'object');
const COPY = on('CopyObject', 'PutObject', copyObject);
const PART_COPY = on('UploadPartCopy', 'PutObject', uploadPartCopy, 'upload');
const PREFLIGHT: Route = { name: 'Preflight', action: 'none', run: cors.preflight };

const SUBRESOURCES = new Set([
  ...Object.keys({ ...BUCKET_ROUTES, ...OBJECT_ROUTES }).flatMap((key) => key.split(' ').slice(1)),
  ...UNSUPPORTED_SUBRESOURCES,
]);

export function routeOf(request: S3Request): Route {
  const { method, bucket, key, query, headers } = request;
  if (method === 'OPTIONS') return PREFLIGHT;
  checkKey(key);
  const subresource = subresourceOf(request);
  const routes = key !== '' ? OBJECT_ROUTES : bucket === undefined ? SERVICE_ROUTES : BUCKET_ROUTES;
  const found = routes[subresource === undefined ? method : `${method} ${subresource}`];
  if (found === undefined) {
    if (subresource !== undefined) throw notImplemented(`${method} with ?${subresource} here`);
    throw new S3Error('MethodNotAllowed', `${method} is not allowed on this resource.`);
  }
  const route = variantOf(found, headers);
  checkInputs(route.name, request, subresource);
  versionIdOf(query);
  return route;
}

function variantOf(route: Operation, headers: S3Request['headers']): Operation {
  if (route.name === 'UploadPart' && headers.has(COPY_SOURCE)) return PART_COPY;
  if (route.name !== 'PutObject') return route;
  if (headers.has(COPY_SOURCE)) return COPY;
  return headers.has('if-match') || headers.has('if-none-match') ? CONDITIONAL_PUT : route;
}

function subresourceOf({ query }: S3Request): string | undefined {
  let subresource: string | undefined;
  for (const name of query.keys()) {
    if (!SUBRESOURCES.has(name)) continue;
    if (subresource !== undefined) throw notImplemented(`?${subresource} together with ?${name}`);
    subresource = name;
  }
  return subresource;
}
