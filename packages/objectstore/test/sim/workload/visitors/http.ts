/** Turns a call into a signed HTTP request, in one of the forms that real clients send. */
import { digest, encode, HttpClient, hmacV4 } from '#src/s3/test/http-client.test-support.js';
import type { Call } from '../../model/calls.js';
import { encodePath } from '../../model/formats.js';
import type { HttpRequest } from '../../world/gateway.js';

export interface Key {
  readonly id: string;
  readonly secret: string;
}

/** How a body travels: whole, or aws-chunked with signatures or with its checksum at the end. */
export interface Framing {
  readonly kind: 'unsigned' | 'signed chunks' | 'trailer';
  readonly chunkBytes: number;
}

/** A client's key is accepted only over HTTPS, which a proxy may have ended. */
const SECURE = { 'x-forwarded-proto': 'https' };
const BOUNDARY = 'boundary-of-a-visitor';

export function urlOf({ bucket, key, query }: Call): string {
  const pairs = Object.entries(query).map((pair) => pair.map(encode).join('='));
  const path = key === '' ? `/${bucket}` : `/${bucket}/${encodePath(key)}`;
  return pairs.length === 0 ? path : `${path}?${pairs.join('&')}`;
}

function formOf({ bucket, key, headers, body }: Call, { id, secret }: Key): HttpRequest {
  const scope = '20300101/us-east-1/s3/aws4_request';
  const named = {
    ...headers,
    key,
    'x-amz-algorithm': 'AWS4-HMAC-SHA256',
    'x-amz-credential': `${id}/${scope}`,
  };
  const conditions = Object.entries({ ...named, bucket }).map(([name, value]) => ({
    [name]: value,
  }));
  const document = JSON.stringify({ expiration: '2200-01-01T00:00:00Z', conditions });
  const policy = Buffer.from(document).toString('base64');
  const fields = { ...named, policy, 'x-amz-signature': hmacV4(secret, scope, policy) };
  const head = (name: string): string =>
    `--${BOUNDARY}\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n`;
  const text = Object.entries(fields).map(([name, value]) => `${head(name)}${value}\r\n`);
  const form = Buffer.concat([
    Buffer.from(text.join('') + head('file')),
    body,
    Buffer.from(`\r\n--${BOUNDARY}--\r\n`),
  ]);
  const all = {
    ...SECURE,
    host: '127.0.0.1:9878',
    'content-type': `multipart/form-data; boundary=${BOUNDARY}`,
    'content-length': `${form.length}`,
  };
  return { method: 'POST', url: `/${bucket}`, headers: all, body: form };
}

function chunked(call: Call, signer: HttpClient, timeMs: number, { kind, chunkBytes }: Framing) {
  const { method, body } = call;
  const isSigned = kind === 'signed chunks';
  const trailer = Object.keys(call.headers).find(
    (name) => !isSigned && /^x-amz-checksum-/.test(name),
  );
  const encodings = [call.headers['content-encoding'] ?? [], 'aws-chunked'].flat();
  const { headers, signNext } = signer.sign(method, urlOf(call), {
    timeMs,
    headers: {
      ...call.headers,
      ...SECURE,
      ...(trailer && { [trailer]: undefined, 'x-amz-trailer': trailer }),
      'content-length': undefined,
      'content-encoding': encodings.join(','),
      'x-amz-decoded-content-length': `${body.length}`,
      'x-amz-content-sha256': isSigned
        ? 'STREAMING-AWS4-HMAC-SHA256-PAYLOAD'
        : 'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
    },
  });
  const frames: Buffer[] = [];
  for (let at = 0, isLast = false; !isLast; at += chunkBytes) {
    const chunk = body.subarray(at, at + chunkBytes);
    const signature =
      isSigned && signNext('-PAYLOAD', digest('sha256', ''), digest('sha256', chunk));
    const head = `${chunk.length.toString(16)}${signature ? `;chunk-signature=${signature}` : ''}`;
    isLast = chunk.length === 0;
    const end = isLast && trailer ? `${trailer}:${call.headers[trailer]}\r\n\r\n` : '\r\n';
    frames.push(Buffer.from(`${head}\r\n`), chunk, Buffer.from(end));
  }
  const framed = Buffer.concat(frames);
  return { headers: { ...headers, 'content-length': `${framed.length}` }, body: framed };
}

export function requestOf(
  call: Call,
  key: Key | undefined,
  timeMs: number,
  framing: Framing | undefined,
): HttpRequest {
  const { method, body } = call;
  // The body arrives in slices that end anywhere in its framing.
  const sliceBytes = framing && framing.chunkBytes + 7;
  if (call.operation === 'PostObject') return { ...formOf(call, key!), sliceBytes };
  const url = urlOf(call);
  const signer = new HttpClient(9878, key && { accessKeyId: key.id, secretAccessKey: key.secret });
  if (framing !== undefined && framing.kind !== 'unsigned') {
    return { method, url, ...chunked(call, signer, timeMs, framing), sliceBytes };
  }
  const unsigned = framing && { 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD' };
  const service = call.operation === 'Sts' ? 'sts' : 's3';
  const options = { body, timeMs, service, headers: { ...call.headers, ...SECURE, ...unsigned } };
  return { method, url, headers: signer.sign(method, url, options).headers, body, sliceBytes };
}
