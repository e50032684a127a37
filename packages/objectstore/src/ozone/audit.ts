/** The audit event of a command of Ozone's clients. */
import { type AuditEvent, type AuditedObject, textsOf } from '../model/audit.js';
import { S3_VOLUME } from '../model/namespace.js';
import type { OMRequest } from '../proto/gen/om_pb.js';
import type { Reply } from './commands/command.js';

/** These only find the service, or continue a write whose commit has a record. */
export const STEPS = new Set(['ServiceList', 'AllocateBlock', 'GetS3VolumeContext']);

/** Only these fields are recorded, by the names that they get. */
const FIELDS: Readonly<Record<string, string>> = {
  volumeName: 'volume',
  volume: 'volume',
  bucketName: 'bucket',
  keyName: 'key',
  toKeyName: 'to',
  snapshotName: 'name',
  prefix: 'prefix',
  path: 'path',
  recursive: 'recursive',
};

/** Each command has its names at another depth. */
function gather(message: object, found: Record<string, string>, depth = 0): Record<string, string> {
  for (const [field, value] of Object.entries(message)) {
    const name = FIELDS[field];
    if (name && (typeof value === 'string' || value === true)) found[name] ||= `${value}`;
    else if (value?.$typeName !== undefined && depth < 3) gather(value, found, depth + 1);
  }
  return found;
}

function objectsOf(request: OMRequest, reply: Reply | undefined): AuditedObject[] | undefined {
  const left = new Set(reply?.deleteKeysResponse?.unDeletedKeys?.keys);
  return request.deleteKeysRequest?.deleteKeys?.keys.map((objectName) => ({
    objectName,
    error: left.has(objectName) ? 'NotDeleted' : undefined,
  }));
}

export function subjectOf(
  request: OMRequest,
  reply: Reply | undefined,
): Pick<AuditEvent, 'bucket' | 'object' | 'objects' | 'tags'> {
  const { bucket, key, ...facts } = gather(request, {});
  // This command has no such field, and always deletes whole trees.
  if (request.deleteKeysRequest !== undefined) facts['recursive'] = 'true';
  const { volume = '' } = facts;
  return {
    bucket: !bucket ? undefined : volume === S3_VOLUME ? bucket : `/${volume}/${bucket}`,
    object: key || undefined,
    objects: objectsOf(request, reply),
    tags: textsOf(
      facts,
      Object.keys(facts).filter((name) => !bucket || name !== 'volume'),
    ),
  };
}
