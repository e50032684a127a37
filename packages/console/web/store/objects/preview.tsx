/** Markup is shown as text, and SVG only as a picture, in which no script runs. */
import { useEffect, useState } from 'preact/hooks';
import type { Preview } from '../../../src/api/objects.js';
import { failureOf, request, toApiError } from '../../api.js';
import { Card, Document, Name } from '../../components/basics.js';
import { bytes } from '../../format.js';
import type { Target } from './object-actions.js';

const MAX_TEXT_BYTES = 256 * 1024;
/** A browser holds all of a picture or a PDF in memory. */
const MAX_WHOLE_BYTES = 64 * 1024 * 1024;
const DOWNLOAD_IT = 'Download it instead.';

type Shown = Preview & {
  readonly text?: string;
  readonly isCut?: boolean;
  readonly problem?: string;
};

/** Of a text that is stored with gzip: as much as the start of its bytes gives, up to the limit. */
async function unzipped(start: Uint8Array<ArrayBuffer>): Promise<[Uint8Array, isCut: boolean]> {
  const reader = new Blob([start])
    .stream()
    .pipeThrough(new DecompressionStream('gzip'))
    .getReader();
  const text = new Uint8Array(MAX_TEXT_BYTES);
  for (let length = 0; ; ) {
    // The stream fails where the bytes were cut off.
    const part = await reader.read().catch(() => undefined);
    if (part === undefined) return length > 0 ? [text.subarray(0, length), true] : [start, false];
    if (part.done) return [text.subarray(0, length), false];
    text.set(part.value.subarray(0, MAX_TEXT_BYTES - length), length);
    length += part.value.length;
    if (length > MAX_TEXT_BYTES) return [text, true];
  }
}

async function load(body: Target, size: number, signal: AbortSignal): Promise<Shown> {
  const preview = await request<Preview>('POST', 'store/previews', { body, signal });
  const { kind, url } = preview;
  if ((kind === 'image' || kind === 'pdf') && size > MAX_WHOLE_BYTES) {
    return { kind, problem: `It has more than ${bytes(MAX_WHOLE_BYTES)}. ${DOWNLOAD_IT}` };
  }
  if (kind !== 'text') return preview;
  const reply = await fetch(`.${url}`, {
    headers: { range: `bytes=0-${MAX_TEXT_BYTES - 1}` },
    signal,
  });
  if (!reply.ok) throw failureOf(reply.status, await reply.json(), '');
  const stored = new Uint8Array(await reply.arrayBuffer());
  const isGzip = stored[0] === 0x1f && stored[1] === 0x8b;
  const [start, isCut] = isGzip ? await unzipped(stored) : [stored, size > MAX_TEXT_BYTES];
  const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[`${start.slice(0, 2)}`];
  const text = new TextDecoder(encoding).decode(start, { stream: isCut });
  return /[\0\ufffd]/.test(text)
    ? { kind, problem: `It is no text in UTF-8 or UTF-16. ${DOWNLOAD_IT}` }
    : { kind, text, isCut };
}

function Content({ kind: Kind, url, text = '', onError }: Shown & { onError(): void }) {
  const src = `.${url}`;
  if (Kind === 'image') return <img src={src} alt="The content of this object" onError={onError} />;
  if (Kind === 'audio' || Kind === 'video')
    return <Kind src={src} controls preload="metadata" onError={onError} />;
  return Kind === 'pdf' ? (
    <iframe src={src} title="The content of this object" />
  ) : (
    <Document text={text} />
  );
}

export function PreviewCard({ target: { bucket, key }, size }: { target: Target; size: number }) {
  const [shown, setShown] = useState<Shown>({ kind: null });
  const fail = (problem: string) => setShown({ kind: null, problem });
  useEffect(() => {
    const left = new AbortController();
    load({ bucket, key }, size, left.signal).then(
      setShown,
      (error) =>
        left.signal.aborted || setShown({ kind: null, problem: toApiError(error).message }),
    );
    return () => left.abort();
  }, [bucket, key, size]);
  if (!shown.kind && !shown.problem) return null;
  return (
    <Card title="Preview" aside={shown.isCut && `The first ${bytes(MAX_TEXT_BYTES)}`}>
      {shown.problem ? (
        <p class="line">
          <Name text={shown.problem} />
        </p>
      ) : (
        <div class="body preview">
          <Content {...shown} onError={() => fail(`This browser cannot show it. ${DOWNLOAD_IT}`)} />
        </div>
      )}
    </Card>
  );
}
