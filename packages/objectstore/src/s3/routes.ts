/** Chooses the operation of a request. A request that fits none exactly is refused. */
import { ACTIONS, type Action } from '../model/access/actions.js';
import { type Need, OPERATIONS } from '../model/access/operations.js';
import { refuseBody } from './body/transfer.js';
import type { BucketCall, Call } from './call.js';
import { checkInputs } from './check-inputs.js';
import { notImplemented, REPLICATION, S3Error } from './errors.js';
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
 * because that takes something from the body or from the source of a copy.
 */
export type Route = { readonly name: string; readonly needs?: Needs | undefined } & (
  | { readonly action: 'none'; readonly run: Run<Call> }
  | { readonly action: Action | 'own'; readonly run: Run<BucketCall> }
);

type Operation = Route & { readonly name: OperationName };

/** An operation that lacks a row in `OPERATIONS` does not compile. */
const NEEDS: Readonly<Record<OperationName, readonly [Need, ...Need[]]>> = OPERATIONS;

/** The handler authorizes it, by the first action of its row unless another is named. */
function on(
  name: OperationName,
  run: Run<BucketCall>,
  needs?: Needs,
  action = NEEDS[name][0].action,
): Operation {
  if (!ACTIONS[action].isWrite || INPUTS[name].hasBody) return { name, action, run, needs };
  const runWithoutBody: Run<BucketCall> = async (call) => {
    await refuseBody(call, name);
    return await run(call);
  };
  return { name, action, run: runWithoutBody, needs };
}

/** It authorizes itself. */
function own(name: OperationName, run: Run<BucketCall>, needs?: Needs): Operation {
  return { ...on(name, run, needs), action: 'own' };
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
  HEAD: on('HeadBucket', buckets.headBucket),
  DELETE: on('DeleteBucket', buckets.deleteBucket),
  GET: on('ListObjects', listing.listObjects),
  POST: own('PostObject', postObject),
  'GET list-type': on('ListObjectsV2', listing.listObjectsV2),
  'GET versions': on('ListObjectVersions', listing.listObjectVersions),
  'GET uploads': on('ListMultipartUploads', listing.listMultipartUploads),
  'POST delete': own('DeleteObjects', deleteObjects),
  'GET location': on('GetBucketLocation', buckets.getBucketLocation),
  'GET acl': on('GetBucketAcl', acl.getBucketAcl),
  'PUT acl': own('PutBucketAcl', acl.putBucketAcl),
  'GET policy': on('GetBucketPolicy', policy.getBucketPolicy),
  'PUT policy': on('PutBucketPolicy', policy.putBucketPolicy),
  'DELETE policy': on('DeleteBucketPolicy', unset('policy')),
  'GET policyStatus': on('GetBucketPolicyStatus', policy.getBucketPolicyStatus),
  'GET publicAccessBlock': on('GetPublicAccessBlock', policy.getPublicAccessBlock),
  'PUT publicAccessBlock': on('PutPublicAccessBlock', policy.putPublicAccessBlock),
  'DELETE publicAccessBlock': on('DeletePublicAccessBlock', unset('publicAccessBlock')),
  'GET versioning': on('GetBucketVersioning', buckets.getBucketVersioning),
  'PUT versioning': on('PutBucketVersioning', buckets.putBucketVersioning),
  'GET tagging': on('GetBucketTagging', tagging.getBucketTagging),
  'PUT tagging': on('PutBucketTagging', tagging.putBucketTagging),
  'DELETE tagging': on('DeleteBucketTagging', unset('tags')),
  'GET cors': on('GetBucketCors', cors.getBucketCors),
  'PUT cors': on('PutBucketCors', cors.putBucketCors),
  'DELETE cors': on('DeleteBucketCors', unset('cors')),
  'GET lifecycle': on('GetBucketLifecycle', lifecycle.getBucketLifecycle),
  'PUT lifecycle': on('PutBucketLifecycle', lifecycle.putBucketLifecycle),
  'DELETE lifecycle': on('DeleteBucketLifecycle', unset('lifecycle')),
  'GET ownershipControls': on('GetBucketOwnershipControls', ownership.getOwnershipControls),
  'PUT ownershipControls': on('PutBucketOwnershipControls', ownership.putOwnershipControls),
  'DELETE ownershipControls': on('DeleteBucketOwnershipControls', unset('objectOwnership')),
  'GET object-lock': on('GetObjectLockConfiguration', lock.getObjectLockConfiguration),
  'PUT object-lock': on('PutObjectLockConfiguration', lock.putObjectLockConfiguration),
  'GET encryption': on('GetBucketEncryption', getBucketEncryption),
  'PUT encryption': on('PutBucketEncryption', putBucketEncryption),
  'DELETE encryption': on('DeleteBucketEncryption', unset('isEncrypted')),
  'GET notification': on('GetBucketNotification', events.getBucketNotification),
  'PUT notification': on('PutBucketNotification', events.putBucketNotification),
  'GET events': on('ListenNotification', events.listenToEvents),
  ...Object.fromEntries(
    Object.entries(UNSET_SETTINGS).map(([name, [action, run]]) => [
      `GET ${name}`,
      on('GetUnsetSetting', run, undefined, action),
    ]),
  ),
};

const OBJECT_ROUTES: Routes = {
  GET: on('GetObject', getObject, 'blocks'),
  HEAD: on('HeadObject', getObject, 'object'),
  PUT: on('PutObject', putObject),
  DELETE: on('DeleteObject', deleteObject),
  'GET attributes': on('GetObjectAttributes', getObjectAttributes, 'parts'),
  'GET acl': on('GetObjectAcl', acl.getObjectAcl, 'object'),
  'PUT acl': own('PutObjectAcl', acl.putObjectAcl, 'object'),
  'GET tagging': on('GetObjectTagging', tagging.getObjectTagging, 'object'),
  'PUT tagging': own('PutObjectTagging', tagging.putObjectTagging, 'object'),
  'DELETE tagging': on('DeleteObjectTagging', tagging.deleteObjectTagging, 'object'),
  'GET retention': on('GetObjectRetention', lock.getObjectRetention, 'object'),
  'PUT retention': own('PutObjectRetention', lock.putObjectRetention, 'object'),
  'GET legal-hold': on('GetObjectLegalHold', lock.getObjectLegalHold, 'object'),
  'PUT legal-hold': own('PutObjectLegalHold', lock.putObjectLegalHold, 'object'),
  'POST uploads': on('CreateMultipartUpload', multipart.createMultipartUpload),
  'PUT uploadId': on('UploadPart', multipart.uploadPart, 'upload'),
  'GET uploadId': on('ListParts', multipart.listParts),
  'POST uploadId': on('CompleteMultipartUpload', completeMultipartUpload, 'upload'),
  'DELETE uploadId': on('AbortMultipartUpload', multipart.abortMultipartUpload),
};

const CONDITIONAL_PUT = on('PutObject', putObject, 'object');
const COPY = own('CopyObject', copyObject);
const PART_COPY = own('UploadPartCopy', uploadPartCopy, 'upload');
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
    if (subresource === 'replication') throw notImplemented(REPLICATION);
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
