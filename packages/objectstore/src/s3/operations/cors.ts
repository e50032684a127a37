import { CORS_METHODS, MAX_CORS_RULES, problemOfCorsRule } from '../../model/cors.js';
import { StoreError } from '../../model/errors.js';
import type { CorsRule } from '../../model/namespace.js';
import { readBody } from '../body/transfer.js';
import { type BucketCall, type Call, noSuchBucket, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import type { S3Request } from '../http/request.js';
import { CORS, type CORS_RULE } from '../xml/documents.js';
import { parseXml } from '../xml/parse.js';
import type { ValueOf } from '../xml/shape.js';
import { element, leaf, root } from '../xml/write.js';

/** Every request to the bucket fetches the rules, and one with an Origin searches them. */
const MAX_DOCUMENT_BYTES = 64 * 1024;
const VARY = ['Vary', 'Origin, Access-Control-Request-Headers, Access-Control-Request-Method'];

export function getBucketCors({ bucket }: BucketCall): Reply {
  if (bucket.cors === undefined) {
    throw new S3Error('NoSuchCORSConfiguration', 'The bucket has no CORS configuration.');
  }
  const rules = bucket.cors.map((rule) =>
    element(
      'CORSRule',
      leaf('ID', rule.id),
      rule.allowedOrigins.map((origin) => leaf('AllowedOrigin', origin)),
      rule.allowedMethods.map((method) => leaf('AllowedMethod', method)),
      rule.allowedHeaders.map((header) => leaf('AllowedHeader', header)),
      rule.exposeHeaders.map((header) => leaf('ExposeHeader', header)),
      leaf('MaxAgeSeconds', rule.maxAgeSeconds),
    ),
  );
  return { xml: root('CORSConfiguration', rules) };
}

export async function putBucketCors(call: BucketCall): Promise<Reply> {
  const body = await readBody(call, { maxBytes: MAX_DOCUMENT_BYTES });
  const rules = (await parseXml(body, CORS)).CORSRule;
  if (rules.length > MAX_CORS_RULES) {
    throw invalidArgument('CORSRule', `There may be at most ${MAX_CORS_RULES} CORS rules.`);
  }
  const cors = rules.map(parseRule);
  await call.om.call('updateBucket', { ...refOf(call), set: { cors } });
  return {};
}

function parseRule(xml: ValueOf<typeof CORS_RULE>): CorsRule {
  const rule = compact({
    id: xml.ID,
    allowedOrigins: xml.AllowedOrigin,
    allowedMethods: xml.AllowedMethod,
    allowedHeaders: xml.AllowedHeader,
    exposeHeaders: xml.ExposeHeader,
    maxAgeSeconds: xml.MaxAgeSeconds,
  });
  const problem = problemOfCorsRule(rule);
  if (problem !== undefined) throw new S3Error('InvalidRequest', problem);
  return rule;
}

function matches(pattern: string, text: string): boolean {
  const [start = '', end] = pattern.toLowerCase().split('*');
  const lower = text.toLowerCase();
  if (end === undefined) return lower === start;
  return lower.startsWith(start) && lower.slice(start.length).endsWith(end);
}

/** The headers of the first rule that allows the request; undefined if none does. */
function allowingHeaders(rules: readonly CorsRule[], request: S3Request): string[] | undefined {
  const origin = request.headers.get('origin');
  if (origin === undefined) return undefined;
  const method = request.headers.get('access-control-request-method') ?? request.method;
  const names = request.headers.get('access-control-request-headers')?.match(/[^ \t,]+/g) ?? [];
  const rule = rules.find(
    ({ allowedOrigins, allowedMethods, allowedHeaders }) =>
      allowedMethods.includes(method) &&
      allowedOrigins.some((pattern) => matches(pattern, origin)) &&
      names.every((name) => allowedHeaders.some((pattern) => matches(pattern, name))),
  );
  if (rule === undefined) return undefined;
  const headers = rule.allowedOrigins.includes('*')
    ? ['Access-Control-Allow-Origin', '*']
    : ['Access-Control-Allow-Origin', origin, 'Access-Control-Allow-Credentials', 'true'];
  const add = (name: string, values: readonly (string | number)[]): void => {
    if (values.length > 0) headers.push(`Access-Control-${name}`, values.join(', '));
  };
  add('Allow-Methods', rule.allowedMethods);
  add('Allow-Headers', names);
  add('Expose-Headers', rule.exposeHeaders);
  add('Max-Age', rule.maxAgeSeconds === undefined ? [] : [rule.maxAgeSeconds]);
  return headers;
}

/** For any response of a bucket with CORS rules. Without `Vary`, caches would mix up origins. */
export function corsHeaders(rules: readonly CorsRule[], request: S3Request): string[] {
  return [...(allowingHeaders(rules, request) ?? []), ...VARY];
}

/** Decides only the status: the headers are those of every response. */
export function preflight({ request, bucket, services: { defaultCors } }: Call): Reply {
  const rules = bucket?.cors ?? defaultCors;
  const lacksMethod = rules !== undefined && !request.headers.has('access-control-request-method');
  if (!request.headers.has('origin') || lacksMethod) {
    const message = 'A preflight request needs Origin and Access-Control-Request-Method.';
    throw new S3Error('BadRequest', message);
  }
  if (bucket === undefined && request.bucket !== undefined && !defaultCors)
    throw noSuchBucket(request.bucket);
  if (allowingHeaders(rules ?? [], request) !== undefined) return {};
  throw new S3Error(
    'AccessForbidden',
    'No CORS rule of the bucket allows this origin, method and headers.',
  );
}

/** The rule for the origins that the whole gateway allows. */
export function corsOfOrigins(allowedOrigins: readonly string[] = []): CorsRule[] | undefined {
  const wrong = allowedOrigins.find(
    (one) => !/^(\*|[a-z][\w+.-]*:\/\/[^/*\s]*\*?[^/*\s]*)$/i.test(one),
  );
  if (wrong !== undefined) {
    const next = 'write one such as https://app.example.com, without a path, or *';
    throw new StoreError('InvalidConfiguration', `${JSON.stringify(wrong)} is no origin: ${next}`);
  }
  const exposeHeaders =
    `ETag Content-Range Accept-Ranges Content-Disposition Content-Encoding Location
    x-amz-version-id x-amz-delete-marker x-amz-request-id x-amz-server-side-encryption
    x-amz-checksum-crc32`.split(/\s+/);
  const rule = {
    allowedOrigins,
    allowedMethods: CORS_METHODS,
    allowedHeaders: ['*'],
    exposeHeaders,
  };
  return allowedOrigins.length === 0 ? undefined : [rule];
}
