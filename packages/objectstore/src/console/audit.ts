/** The audit events of requests to the console, and its page of recent records. */
import type { AuditListing, AuditQuestion, ServedRequest } from 'kontiki-console';
import type { ClusterAdmin } from '../client/admin/admin.js';
import { type AuditEvent, type AuditedObject, textsOf } from '../model/audit.js';
import { AUDIT_KINDS, DEFAULT_AUDIT_KINDS } from '../model/audit-query.js';

/** What the store learns while it serves a request, for the request's audit record. */
export interface AuditNotes {
  user?: string | undefined;
  /** The id of a stored key, also if its secret was wrong. What was typed may be a secret. */
  accessKey?: string | undefined;
  objects?: AuditedObject[];
  /** The id of the access key that the request has created. */
  createdKey?: string;
}

export function auditEventOf(
  { action, status, error, durationMs, subject, connection }: ServedRequest,
  { user, accessKey, objects, createdKey }: AuditNotes,
): AuditEvent {
  const { bucket, key, versionId, ...others } = subject;
  const facts = { ...others, createdKey };
  return {
    via: 'console',
    name: action,
    bucket,
    object: key,
    versionId,
    objects,
    statusCode: status,
    error,
    user,
    accessKey,
    remotehost: connection.address,
    userAgent: connection.userAgent,
    tags: textsOf(facts, Object.keys(facts)),
    durationMs,
  };
}

const KINDS = { deletions: ['deletion'], changes: DEFAULT_AUDIT_KINDS, all: AUDIT_KINDS } as const;

export const searchAuditFor = (
  admin: ClusterAdmin,
  ownNode: string | undefined,
  { kinds, ...question }: AuditQuestion,
): Promise<AuditListing> =>
  admin.searchAudit({ ...question, kinds: KINDS[kinds], nodes: ownNode ? [ownNode] : [] });
