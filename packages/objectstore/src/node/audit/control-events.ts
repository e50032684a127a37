/** The audit events of the calls that our commands and clients make to a node's cluster port. */
import {
  type AuditEvent,
  type AuditedObject,
  hostOfPeer,
  outcomeOf,
  textsOf,
} from '../../model/audit.js';
import { isStoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import type { ServedCall } from '../../rpc/control/control-server.js';

/**
 * These calls are steps of another action, and tell nothing that its record lacks. Every other
 * method has a record, also one that is added later.
 */
export const STEPS = new Set(
  `describe getMembers getTime getBucket getKeyring prepareEncryption describeMasterKeys
  openKey allocateBlocks abortKey leaseBlocks commitInline writableContainers locateContainers
  noteAccess readEvents getRestore countBackupSteps inspect getStatistics getFreeze
  findPolicyFlaws listOpenImports findUnknownUsers heartbeat probeMember claimAddress`.split(/\s+/),
);

/** The actions that S3 has too get its names. */
const NAMES: Readonly<Record<string, string>> = {
  commitKey: 'PutObject',
  copyKey: 'CopyObject',
  getKey: 'GetObject',
  deleteKeys: 'DeleteMultipleObjects',
  renameKey: 'RenameObject',
  listKeys: 'ListObjectsV2',
  listVersions: 'ListObjectVersions',
  createBucket: 'PutBucket',
  createMultipartUpload: 'NewMultipartUpload',
  commitPart: 'PutObjectPart',
};

/** Only these arguments are recorded, because others hold secrets and data. */
const FACTS = `id name to prefix uploadId accessKeyId parentId user mode policyNames add remove
  isDisabled isFrozen nodeId address path action replicas redundancy unset`.split(/\s+/);

type Members = Readonly<Record<string, unknown>>;

const membersOf = (value: unknown): Members =>
  (typeof value === 'object' && (value as Members)) || {};
const textOf = (value: unknown): string | undefined =>
  typeof value === 'string' ? value : undefined;

function bucketOf({ volume, bucket }: Members): string | undefined {
  const name = textOf(bucket);
  return name === undefined || volume === S3_VOLUME ? name : `/${textOf(volume)}/${name}`;
}

function objectsOf(keys: readonly Members[], result: unknown): AuditedObject[] {
  const results = [membersOf(result)['results']].flat();
  return keys.map(({ key, versionId }, at) => ({
    objectName: textOf(key) ?? '',
    versionId: textOf(versionId),
    error: textOf(membersOf(membersOf(results[at])['error'])['reason']),
  }));
}

/** Undefined for a call that has no record. */
export function eventOfCall(served: ServedCall): AuditEvent | undefined {
  const { request, result, failure, peer, user, durationMs } = served;
  const { method, requestId } = request;
  const args = membersOf(request.args);
  // The caller repeats such a call at the leader, which records it.
  const isRedirect = isStoreError(failure) && failure.details['members'] !== undefined;
  const isOfBucket = method === 'lookup' && (args['key'] ?? args['accessKeyId']) === undefined;
  // An upload that is refused at its beginning makes no further call.
  const isStep = STEPS.has(method) && !(method === 'openKey' && failure !== undefined);
  if (isRedirect || isOfBucket || isStep) return undefined;
  const target = { ...args, ...membersOf(args['target']) };
  const keys = Array.isArray(args['keys']) ? args['keys'].slice(0, 1024).map(membersOf) : undefined;
  const source = membersOf(args['source']);
  const facts = {
    ...textsOf(args, FACTS),
    ...textsOf(membersOf(args['key'] ?? args['webhook'] ?? args['provider']), [
      'id',
      'name',
      'user',
    ]),
    volume: args['bucket'] === undefined ? args['volume'] : undefined,
    source: textOf(source['key']) && `${bucketOf(source)}/${source['key']}`,
    set: Object.keys(membersOf(args['set'])),
    recursive: keys?.some(({ recursive }) => recursive === true) || undefined,
    certificate: peer.certificateNames,
  };
  const isRead = method === 'lookup' && args['key'] !== undefined;
  const name = NAMES[isRead ? 'getKey' : method === 'openKey' ? 'commitKey' : method];
  return {
    ...outcomeOf(failure),
    via: 'client',
    name: textOf(name) ?? method.slice(0, 64).replace(/^./, (first) => first.toUpperCase()),
    bucket: bucketOf(target),
    object: textOf(target['key']),
    versionId: textOf(args['versionId']),
    objects: keys && objectsOf(keys, result),
    user,
    remotehost: hostOfPeer(peer.remoteAddress),
    requestID: requestId === '-' ? undefined : requestId,
    durationMs,
    tags: textsOf(facts, Object.keys(facts)),
  };
}
