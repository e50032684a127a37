/** Uploads from an HTML form. */

import { isHeaderName } from '../../model/header-names.js';
import { type KeyAttributes, S3_VOLUME } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { authorize } from '../access.js';
import { verifyWith } from '../auth/credentials.js';
import { checkPolicy, readFormCredentials, type SizeRange } from '../auth/post-policy.js';
import { authenticate, readSession } from '../auth/sessions.js';
import { Form, fieldsTooLarge } from '../body/form.js';
import { type BodySource, RequestPayload } from '../body/payload.js';
import type { BucketCall } from '../call.js';
import { checkHeaders, hasMeaning } from '../check-inputs.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import { isHeaderValue, toHeaderBytes, uriEncode } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import { checkKey, type Headers, objectUrl } from '../http/request.js';
import { FORM_INPUTS } from '../inputs.js';
import { withoutEmptyHeaders } from '../plain-request.js';
import { TAGGING } from '../xml/documents.js';
import { parseXml } from '../xml/parse.js';
import { element, etagXml, leaf } from '../xml/write.js';
import { STORED_HEADERS } from './object-headers.js';
import { describeNewObject, writeObject } from './put-object.js';
import { tagsOf } from './tagging.js';

type Fields = ReadonlyMap<string, string>;

export async function postObject(call: BucketCall): Promise<Reply> {
  const { request, services, bucket } = call;
  const contentType = request.headers.get('content-type') ?? '';
  if (!/^multipart\/form-data/i.test(contentType)) {
    throw new S3Error('MalformedPOSTRequest', 'A POST to a bucket must be multipart/form-data.');
  }
  const { maxFormBytes: maxBytes, headersTimeoutMs: timeoutMs, maxUploadBytes } = services.settings;
  const { runtime } = services;
  const form = await Form.open(call.exchange, { contentType, maxBytes, timeoutMs, runtime });
  const fields = withFileName(form, maxBytes);
  const key = fields.get('key');
  if (!key) throw invalidArgument('key', 'The form needs a key before the file.');
  if (call.notes) call.notes.key = key;
  if ((fields.get('bucket') ?? bucket.name) !== bucket.name) {
    throw new S3Error('AccessDenied', 'The form names another bucket than the URL.');
  }
  const range = await authenticateForm(call, new Map(fields).set('bucket', bucket.name));
  const headers = headersOf(fields);
  const tags = (await tagsOfForm(fields)).tags;
  authorize(call, 'PutObject', { key, headers, tags });
  checkKey(key);

  checkHeaders('a form', FORM_INPUTS, headers, false);
  const object = await describeNewObject(call, key, headers, { tags });
  const payload = new RequestPayload(atLeast(range.min, form), headers, {
    maxBytes: Math.min(range.max, maxUploadBytes),
    tooLarge: 'EntityTooLarge',
  });
  const result = await writeObject(call, object, payload, headers, { isForm: true });
  return successReply(call, fields, key, result.written.etag, result.headers);
}

/** Puts the file's name into every field that asks for it. The size limit holds for the result. */
function withFileName({ fields, fileName }: Form, maxBytes: number): Fields {
  const result = new Map<string, string>();
  let size = 0;
  for (const [name, value] of fields) {
    const fragments = value.split(/\$\{filename\}/);
    size += fragments.join('').length + (fragments.length - 1) * fileName.length;
    if (size > maxBytes) throw fieldsTooLarge(maxBytes);
    result.set(name, fragments.join(fileName));
  }
  return result;
}

/** Only the form's own credentials count: a signature in the headers does not cover its fields. */
async function authenticateForm(call: BucketCall, fields: Fields): Promise<SizeRange> {
  const credentials = readFormCredentials(fields);
  call.accessKey = undefined;
  call.signing = undefined;
  if (credentials === undefined) return { min: 0, max: Number.POSITIVE_INFINITY };
  const { version, timeMs } = credentials;
  call.signing = compact({ authType: 'POST', version, timeMs } as const);
  const { om, runtime } = call.services;
  const { accessKeyId: id } = credentials;
  const session = readSession(id, fields.get('x-amz-security-token'));
  const args = { volume: S3_VOLUME, accessKeyId: session?.parentId ?? id, ...CURRENT };
  const { accessKey } = await om.call('lookup', args);
  if (call.notes) call.notes.storedKeyId = accessKey?.id;
  [call.accessKey] = authenticate(
    id,
    { accessKey, session },
    runtime.clock.wallTimeMs(),
    (secret) => verifyWith(secret, credentials.verify),
  );
  return checkPolicy(credentials.policy, fields, runtime.clock.wallTimeMs());
}

async function tagsOfForm(fields: Fields): Promise<Pick<KeyAttributes, 'tags'>> {
  const tagging = fields.get('tagging');
  if (tagging === undefined) return {};
  if (fields.has('x-amz-tagging')) throw invalidArgument('tagging', 'Give the tags in one field.');
  return { tags: tagsOf((await parseXml(Buffer.from(tagging), TAGGING)).TagSet.Tag) };
}

/** The fields that stand for headers of a PUT. */
function headersOf(fields: Fields): Headers {
  const headers = new Map<string, string>();
  for (const [field, text] of fields) {
    const name = field === 'acl' ? 'x-amz-acl' : field;
    if (!hasMeaning(name) && !STORED_HEADERS.has(name) && name !== 'content-md5') continue;
    const value = toHeaderBytes(text);
    if (!isHeaderName(name) || !isHeaderValue(value)) {
      throw invalidArgument(field, 'This field has characters that a header cannot have.');
    }
    if ((headers.get(name) ?? value) !== value) {
      throw invalidArgument(field, 'The fields acl and x-amz-acl differ. Give one of them.');
    }
    headers.set(name, value);
  }
  return withoutEmptyHeaders(headers);
}

function atLeast(minBytes: number, source: BodySource): BodySource {
  let size = 0;
  return {
    async read() {
      const bytes = await source.read();
      size += bytes?.length ?? 0;
      if (bytes !== undefined || size >= minBytes) return bytes;
      throw new S3Error('EntityTooSmall', `The policy asks for at least ${minBytes} bytes.`, {
        fields: { ProposedSize: size, MinSizeAllowed: minBytes },
      });
    },
  };
}

function successReply(
  { bucket, request, exchange }: BucketCall,
  fields: Fields,
  key: string,
  etag: string,
  headers: readonly string[],
): Reply {
  const redirect = fields.get('success_action_redirect') ?? fields.get('redirect') ?? '';
  if (/^https?:/i.test(redirect) && URL.canParse(redirect)) {
    const url = new URL(redirect);
    const added = `bucket=${bucket.name}&key=${uriEncode(key)}&etag=%22${etag}%22`;
    url.search = url.search === '' ? added : `${url.search}&${added}`;
    return { status: 303, headers: [...headers, 'Location', url.href] };
  }
  const location = objectUrl(request, key, exchange.isSecure);
  const reply = { headers: [...headers, 'Location', location] };
  const status = fields.get('success_action_status');
  if (status !== '201') return { ...reply, status: status === '200' ? 200 : 204 };
  const names = leaf('Location', location) + leaf('Bucket', bucket.name) + leaf('Key', key);
  return { ...reply, status: 201, xml: element('PostResponse', names, etagXml(etag)) };
}
