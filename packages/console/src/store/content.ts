/**
 * Sends stored bytes so that they never run with the console's rights. A stored type only chooses
 * among the types below, and browsers may not guess another. All but a PDF is a sandboxed
 * attachment, which `img`, `audio` and `video` show and no window opens. A PDF goes to the
 * browser's viewer, which has an origin of its own and does not work in a sandbox.
 */
import { pipeline } from 'node:stream/promises';
import type { Preview } from '../api/objects.js';
import type { Call } from '../server/call.js';
import { offered } from './session.js';
import type { ObjectContent } from './source.js';

/** A player that is paused then holds no transfer. */
const MAX_RANGE_BYTES = 4 * 1024 * 1024;
const PDF = 'application/pdf';

const TYPES = new Map(
  Object.entries({
    png: 'image/png',
    jpg: 'image/jpeg',
    jpeg: 'image/jpeg',
    gif: 'image/gif',
    webp: 'image/webp',
    avif: 'image/avif',
    bmp: 'image/bmp',
    svg: 'image/svg+xml',
    mp3: 'audio/mpeg',
    m4a: 'audio/mp4',
    ogg: 'audio/ogg',
    opus: 'audio/ogg',
    wav: 'audio/wav',
    flac: 'audio/flac',
    mp4: 'video/mp4',
    mov: 'video/quicktime',
    webm: 'video/webm',
    pdf: PDF,
  }),
);
const TEXT_TYPE = /^text\/|[/+](json|xml|javascript|(x-)?yaml|x-ndjson|x-sh)$/;
const TEXT_EXTENSION =
  /^(txt|md|log|[ct]sv|jsonl?|ya?ml|toml|ini|conf|xml|html?|css|m?js|py|sh|sql)$/;

/** Many clients store no useful type, so the name counts too. */
function previewTypeOf(key: string, { contentType = '' }: ObjectContent): string | undefined {
  const stored = contentType.replace(/;.*/, '').trim().toLowerCase();
  const extension = /\.(\w+)$/.exec(key.toLowerCase())?.[1] ?? '';
  const isText = TEXT_TYPE.test(stored) || TEXT_EXTENSION.test(extension);
  return (
    [...TYPES.values()].find((one) => one === stored) ??
    TYPES.get(extension) ??
    (isText ? 'text/plain' : undefined)
  );
}

export function previewKindOf(key: string, content: ObjectContent): Preview['kind'] {
  const type = previewTypeOf(key, content);
  if (type === undefined || content.size === 0 || !content.readRange) return null;
  return type === PDF ? 'pdf' : (type.split('/')[0] as Preview['kind']);
}

/** Headers that save the content under the last segment of `key`. */
export function attachmentOf(key: string): Record<string, string> {
  const file = key.split('/').findLast((part) => part !== '') ?? 'download';
  const plain = file.replace(/[\p{Cc}\p{Cs}\p{Bidi_Control}\\]/gu, '_');
  const percent = (one: string) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`;
  const encoded = encodeURIComponent(plain).replace(/['()*]/g, percent);
  return {
    'content-type': 'application/octet-stream',
    'content-disposition': `attachment; filename*=UTF-8''${encoded}`,
    'content-security-policy': "default-src 'none'; sandbox",
  };
}

export function sendAttachment(
  { response }: Call,
  key: string,
  content: ObjectContent,
): Promise<void> {
  response.writeHead(200, { ...attachmentOf(key), 'content-length': content.size });
  return pipeline(content.read(), response);
}

export function sendPreview(
  { request, response }: Call,
  key: string,
  content: ObjectContent,
): Promise<void> {
  const { size } = content;
  const type = previewTypeOf(key, content) ?? 'application/octet-stream';
  const [, first, last] = /^bytes=(\d+)-(\d*)$/.exec(request.headers.range ?? '') ?? [];
  const start = Number(first);
  const end = Math.min(size, last ? Number(last) + 1 : start + MAX_RANGE_BYTES);
  const isPart = start < end;
  const bytes = isPart ? offered(content.readRange?.(start, end)) : content.read();
  response.writeHead(isPart ? 206 : 200, {
    ...(type === PDF
      ? { 'content-security-policy': "default-src 'none'; frame-ancestors 'self'" }
      : attachmentOf(key)),
    'content-type': type,
    'content-length': isPart ? end - start : size,
    'accept-ranges': 'bytes',
    ...(isPart && { 'content-range': `bytes ${start}-${end - 1}/${size}` }),
  });
  return pipeline(bytes, response);
}
