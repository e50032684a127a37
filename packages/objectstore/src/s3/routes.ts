/** Chooses the operation of a request. A request that fits none exactly is refused. */
import type { Action } from '../model/access.js';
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
import { getObject, getObjectAttributes } from './operations/get-object.js';
import * as lifecycle from './operations/lifecycle.js';
import * as listing from './operations/listing.js';
import * as multipart from './operations/multipart.js';
import * as ownership from './operations/ownership.js';
import { postObject } from './operations/post-object.js';
import { putObject } from './operations/put-object.js';
import * as tagging from './operations/tagging.js';
import { UNSET_SETTINGS } from './operations/unset-settings.js';
import { UNSUPPORTED_SUBRESOURCES } from './unsupported.js';

/** Undefined if the operation has sent the response itself. */
type Run<C> = (call: C) => Reply | Promise<Reply | undefined>;

/** How much of the named object an operation needs. */
type Needs = 'object' | 'blocks';

/** With `none`, the bucket need not exist. With `none` and `form`, `run` authorizes the caller. */
export type Route = { readonly name: string; readonly needs?: Needs | undefined } & (
  | { readonly action: 'none'; readonly run: Run<Call> }
  | { readonly action: Action | 'form'; readonly run: Run<BucketCall> }
);

type Operation = Route & { readonly name: OperationName };

function on(
  name: OperationName,
  action: Action | 'form',
  run: Run<BucketCall>,
  needs?: Needs,
): Operation {
  if (action !== 'write' || INPUTS[name].hasBody) return { name, action, run, needs };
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
};

const BUCKET_ROUTES: Routes = {
  PUT: { name: 'CreateBucket', action: 'none', run: buckets.createBucket },
  HEAD: on('HeadBucket', 'list', buckets.headBucket),
  DELETE: on('DeleteBucket', 'write', buckets.deleteBucket),
  GET: on('ListObjects', 'list', listing.listObjects),
  POST: on('PostObject', 'form', postObject),
  'GET list-type': on('ListObjectsV2', 'list', listing.listObjectsV2),
  'GET versions': on('ListObjectVersions', 'list', listing.listObjectVersions),
  'GET uploads': on('ListMultipartUploads', 'inspect', listing.listMultipartUploads),
  'POST delete': on('DeleteObjects', 'write', deleteObjects),
  'GET location': on('GetBucketLocation', 'list', buckets.getBucketLocation),
  'GET acl': on('GetBucketAcl', 'inspect', acl.getBucketAcl),
  'PUT acl': on('PutBucketAcl', 'write', acl.putBucketAcl),
  'GET versioning': on('GetBucketVersioning', 'inspect', buckets.getBucketVersioning),
  'PUT versioning': on('PutBucketVersioning', 'write', buckets.putBucketVersioning),
  'GET tagging': on('GetBucketTagging', 'inspect', tagging.getBucketTagging),
  'PUT tagging': on('PutBucketTagging', 'write', tagging.putBucketTagging),
  'DELETE tagging': on('DeleteBucketTagging', 'write', buckets.deleteSetting('tags')),
  'GET cors': on('GetBucketCors', 'inspect', cors.getBucketCors),
  'PUT cors': on('PutBucketCors', 'write', cors.putBucketCors),
  'DELETE cors': on('DeleteBucketCors', 'write', buckets.deleteSetting('cors')),
  'GET lifecycle': on('GetBucketLifecycle', 'inspect', lifecycle.getBucketLifecycle),
  'PUT lifecycle': on('PutBucketLifecycle', 'write', lifecycle.putBucketLifecycle),
  'DELETE lifecycle': on('DeleteBucketLifecycle', 'write', buckets.deleteSetting('lifecycle')),
  'GET ownershipControls': on(
    'GetBucketOwnershipControls',
    'inspect',
    ownership.getOwnershipControls,
  ),
  'PUT ownershipControls': on(
    'PutBucketOwnershipControls',
    'write',
    ownership.putOwnershipControls,
  ),
  'DELETE ownershipControls': on(
    'DeleteBucketOwnershipControls',
    'write',
    buckets.deleteSetting('objectOwnership'),
  ),
  ...Object.fromEntries(
    Object.entries(UNSET_SETTINGS).map(([name, run]) => [
      `GET ${name}`,
      on('GetUnsetSetting', 'inspect', run),
    ]),
  ),
};

const OBJECT_ROUTES: Routes = {
  GET: on('GetObject', 'read', getObject, 'blocks'),
  HEAD: on('HeadObject', 'read', getObject, 'object'),
  PUT: on('PutObject', 'write', putObject),
  DELETE: on('DeleteObject', 'write', deleteObject),
  'GET attributes': on('GetObjectAttributes', 'read', getObjectAttributes, 'object'),
  'GET acl': on('GetObjectAcl', 'inspect', acl.getObjectAcl, 'object'),
  'PUT acl': on('PutObjectAcl', 'write', acl.putObjectAcl, 'object'),
  'GET tagging': on('GetObjectTagging', 'inspect', tagging.getObjectTagging, 'object'),
  'PUT tagging': on('PutObjectTagging', 'write', tagging.putObjectTagging, 'object'),
  'DELETE tagging': on('DeleteObjectTagging', 'write', tagging.deleteObjectTagging, 'object'),
  'POST uploads': on('CreateMultipartUpload', 'write', multipart.createMultipartUpload),
  'PUT uploadId': on('UploadPart', 'write', multipart.uploadPart),
  'GET uploadId': on('ListParts', 'inspect', multipart.listParts),
  'POST uploadId': on('CompleteMultipartUpload', 'write', completeMultipartUpload),
  'DELETE uploadId': on('AbortMultipartUpload', 'write', multipart.abortMultipartUpload),
};

const CONDITIONAL_PUT = on('PutObject', 'write', putObject, 'object');
const COPY = on('CopyObject', 'write', copyObject);
const PART_COPY = on('UploadPartCopy', 'write', uploadPartCopy);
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
