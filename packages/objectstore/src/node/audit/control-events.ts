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
  findPolicyFlaws listOpenImports findUnknownUsers heartbeat probeMember claimAddress
  probeSite`.split(/\s+/),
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

/** A URL that was refused may have a password or a token in it. */
function targetOf(url: string | undefined): string | undefined {
  if (url === undefined || !url.includes('://')) return url;
  return URL.canParse(url) ? new URL(url).origin + new URL(url).pathname : undefined;
}

/** The subcommand of `site` with its flags. A long one has a record at its start and at its end. */
function siteJobOf(args: Members, result: Members) {
  const job = membersOf(args['job']);
  const { atMs, ...choice } = membersOf(job['choice']);
  const { except, ...settings } = membersOf(job['settings']);
  const kind = /^\w{1,16}$/.exec(textOf(job['kind']) ?? '')?.[0] ?? 'job';
  const facts = {
    ...textsOf(settings, ['everyMs', 'keepMs', 'isLocked', 'bytesPerSecond']),
    ...textsOf(choice, ['delayMs', 'history']),
    url: targetOf(textOf(membersOf(job['access'])['url'])),
    at: typeof atMs === 'number' ? new Date(atMs).toJSON() : undefined,
    except: Array.isArray(except) && except.length === 0 ? 'none' : except,
    yes: job['takesOver'] === true || job['discards'] === true || undefined,
    detach: job['detaches'] === true || undefined,
    asIs: job['isAsIs'] === true || undefined,
    state: result['isDone'] === false ? 'started' : undefined,
  };
  return { name: `Site${kind.replace(/^./, (first) => first.toUpperCase())}`, facts };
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
  const job = method === 'runSiteJob' ? siteJobOf(args, membersOf(result)) : undefined;
  const isWaiting = job?.facts.state !== undefined && membersOf(result)['isNew'] !== true;
  if (isRedirect || isOfBucket || isStep || isWaiting) return undefined;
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
    // The OM and the SCM are frozen each by itself.
    service: method === 'setFrozen' ? request.service : undefined,
    ...job?.facts,
    certificate: peer.certificateNames,
  };
  const isRead = method === 'lookup' && args['key'] !== undefined;
  const name = job?.name ?? NAMES[isRead ? 'getKey' : method === 'openKey' ? 'commitKey' : method];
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
