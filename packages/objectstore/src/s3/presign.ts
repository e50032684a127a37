import { hash } from 'node:crypto';
import { StoreError } from '../model/errors.js';
import { ALGORITHM, signV4 } from './auth/sigv4.js';
import { uriEncode, uriEncodePath } from './http/encoding.js';

export interface PresignRequest {
  /** The gateway's origin, as the holder of the URL reaches it. */
  readonly endpoint: string;
  readonly credentials: { readonly id: string; readonly secret: string; readonly token?: string };
  readonly bucket: string;
  readonly key: string;
  readonly versionId?: string | undefined;
  readonly seconds: number;
  readonly nowMs: number;
}

/** A URL that downloads an object as an attachment, without further credentials. */
export function presignDownload(request: PresignRequest): string {
  const { credentials, bucket, key, versionId, seconds } = request;
  if (key === '.' || key === '..') {
    throw new StoreError('InvalidName', `no URL can name the key "${key}": copy it to another key`);
  }
  const { origin, host } = new URL(request.endpoint);
  // Browsers resolve the segments "." and "..", unless the slashes around them are escaped.
  const hasDots = /(^|\/)\.\.?(\/|$)/.test(key);
  const path = `/${uriEncode(bucket)}/${hasDots ? uriEncode(key) : uriEncodePath(key)}`;
  const time = new Date(request.nowMs).toISOString().replace(/[-:]|\.\d+/g, '');
  const scope = `${time.slice(0, 8)}/us-east-1/s3/aws4_request`;
  // In canonical order.
  const query = Object.entries({
    'X-Amz-Algorithm': ALGORITHM,
    'X-Amz-Credential': `${credentials.id}/${scope}`,
    'X-Amz-Date': time,
    'X-Amz-Expires': String(seconds),
    ...(credentials.token && { 'X-Amz-Security-Token': credentials.token }),
    'X-Amz-SignedHeaders': 'host',
    'response-content-disposition': 'attachment',
    ...(versionId !== undefined && { versionId }),
  })
    .map(([name, value]) => `${name}=${uriEncode(value)}`)
    .join('&');
  const canonical = `GET\n${path}\n${query}\nhost:${host}\n\nhost\nUNSIGNED-PAYLOAD`;
  const text = `${ALGORITHM}\n${time}\n${scope}\n${hash('sha256', canonical)}`;
  return `${origin}${path}?${query}&X-Amz-Signature=${signV4(credentials.secret, scope, text)}`;
}
