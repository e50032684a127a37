/** The search of a node's recent audit records. */
import * as v from 'valibot';
import type { AuditRecord } from '../../model/audit.js';
import { AUDIT_KINDS, type AuditQuery, MAX_AUDIT_LIMIT } from '../../model/audit-query.js';

export interface NodeAudit {
  readonly isOn: boolean;
  /** Newest first. */
  readonly records: readonly AuditRecord[];
  /** The search has covered the records from this time on, unless it has reached its limit. */
  readonly sinceMs?: number;
  /** Why some records may be missing. */
  readonly problem?: string;
}

const text = v.optional(v.pipe(v.string(), v.maxLength(4096)));

export const AUDIT_QUERY: Readonly<Record<keyof AuditQuery, v.GenericSchema>> = {
  bucket: text,
  prefix: text,
  user: text,
  kinds: v.optional(v.pipe(v.array(v.picklist(AUDIT_KINDS)), v.maxLength(AUDIT_KINDS.length))),
  limit: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(MAX_AUDIT_LIMIT))),
};
