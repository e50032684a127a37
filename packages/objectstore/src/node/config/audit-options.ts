import * as v from 'valibot';
import { callback } from '../../common/options.js';
import type { AuditRecord } from '../../model/audit.js';

/** A receiver of audit records. Each POST has one line of JSON for each record. */
export interface AuditWebhook {
  /** An `http:` or `https:` URL. */
  readonly url: string;
  /** The value of the header `Authorization`, such as `Bearer SECRET`. */
  readonly token?: string | undefined;
  /** The most records in one POST, up to 10,000. Default: 100. */
  readonly batchSize?: number | undefined;
}

/** Where a node's audit records go. The node also keeps the recent ones for `searchAudit`. */
export interface AuditOptions {
  /** A file to append to, which may be rotated at any time. `-` is standard output. */
  readonly file?: string | undefined;
  /** Each of these, up to ten, gets every record. */
  readonly webhooks?: readonly AuditWebhook[] | undefined;
  /** Gets each record, on the main thread. */
  readonly onRecord?: ((record: AuditRecord) => void) | undefined;
}

const webhook = v.strictObject({
  url: v.pipe(
    v.string(),
    v.check((url) => /^https?:\/\//i.test(url) && URL.canParse(url), 'be an http: or https: URL'),
  ),
  token: v.optional(v.pipe(v.string(), v.regex(/^[ -~]*$/, 'be one line of ASCII'))),
  batchSize: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(10_000))),
});

export const AUDIT_OPTIONS = v.optional(
  v.strictObject({
    file: v.optional(v.pipe(v.string(), v.minLength(1))),
    webhooks: v.optional(v.pipe(v.array(webhook), v.maxLength(10))),
    onRecord: callback,
  }),
);
