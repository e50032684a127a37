/** What MinIO takes beyond S3: each header and parameter, and what this store does with it. */
import { notImplemented } from './errors.js';
import type { S3Request } from './http/request.js';

export interface Extension {
  /** A header if it begins with `x-`, otherwise a parameter. A final `*` stands for any text. */
  readonly name: string;
  /** A `harmless` one is ignored: the request then changes and reads what it does at MinIO. */
  readonly treatment: 'honoured' | 'harmless' | 'refused';
  /** What a refused extension asks for, and the next step. */
  readonly lack?: string;
}

export const FORCE_DELETE = 'x-minio-force-delete';
const EXTRACT = 'x-minio-extract';
const REPLICATION = "MinIO's replication. Copy the objects with `mc mirror`";

const refused = (name: string, lack: string): Extension => ({ name, treatment: 'refused', lack });

/** The first row that fits counts. docs/objectstore/s3.md has the same table. */
export const MINIO_EXTENSIONS: readonly Extension[] = [
  { name: FORCE_DELETE, treatment: 'honoured' },
  { name: 'events', treatment: 'honoured' },
  { name: 'x-minio-force-create', treatment: 'harmless' },
  { name: 'x-minio-source-proxy-request', treatment: 'harmless' },
  { name: 'metadata', treatment: 'harmless' },
  { name: 'withUpdatedAt', treatment: 'harmless' },
  { name: 'ping', treatment: 'harmless' },
  refused(EXTRACT, 'reading inside a ZIP archive. Download the archive'),
  refused('x-amz-meta-snowball-auto-extract', 'unpacking archives. Upload each object'),
  refused('x-minio-fanout-list', 'one upload to several keys. Upload once, and copy it'),
  refused('x-minio-meta-*', 'metadata with that prefix. Use x-amz-meta-'),
  refused('x-minio-source-*', REPLICATION),
  refused('x-minio-check-replication-ready', REPLICATION),
  refused('replication-*', REPLICATION),
  refused('x-minio-internal-*', "MinIO's internal metadata. Leave the header out"),
  refused('lambdaArn', 'functions that transform objects. Download the object as it is'),
];

const rowOf = (given: string): Extension | undefined =>
  MINIO_EXTENSIONS.find(({ name }) =>
    name.endsWith('*') ? given.startsWith(name.slice(0, -1)) : given === name,
  );

/** Throws for a parameter that asks for what the store lacks. */
export function checkMinioParameter(name: string): void {
  const lack = name.startsWith('x-') ? undefined : rowOf(name)?.lack;
  if (lack !== undefined) throw notImplemented(lack);
}

/**
 * Throws for a header that asks for what the store lacks. False if the table does not have the
 * header. `request` is absent for the fields of a form.
 */
export function checkMinioHeader(name: string, value: string, request?: S3Request): boolean {
  const row = rowOf(name);
  if (row?.lack === undefined) return row !== undefined;
  if (name.endsWith('extract') && value.toLowerCase() === 'false') return true;
  const isRead = request?.method === 'GET' || request?.method === 'HEAD';
  // Libraries send their metadata with every request.
  if (isRead && name.startsWith('x-minio-meta-')) return true;
  // MinIO looks into an archive only if the path leads into one.
  const path = request?.key || request?.query.get('prefix');
  if (name === EXTRACT && !(isRead && path?.includes('.zip/'))) return true;
  throw notImplemented(row.lack);
}
