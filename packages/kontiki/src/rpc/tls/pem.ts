import { unusable } from './errors.js';

/** One PEM block in the form that OpenSSL reads. */
export interface PemBlock {
  readonly label: string;
  readonly text: string;
  /** Where it is in its source, for messages. */
  readonly position: string;
}

const MARKER = /-----(BEGIN|END)\s([A-Z0-9# ]{1,40})-----/g;
const ENCRYPTION_HEADER = /Proc-Type:\s*4,ENCRYPTED\s*DEK-Info:\s*([\w-]+,[0-9A-Fa-f]+)\s/;
const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/;
const RESTORE = 'copy or export it again, whole';

export function isBase64(text: string): boolean {
  return text.length % 4 === 0 && BASE64.test(text);
}

export function pemOf(label: string, base64: string, header = ''): string {
  const lines = base64.match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${header}${lines.join('\n')}\n-----END ${label}-----\n`;
}

/** The DER bytes of a block that `pemOf` wrote without a header. */
export function derOf(pem: string): Buffer {
  return Buffer.from(pem.split('-----')[2] ?? '', 'base64');
}

/**
 * The ASCII text in `bytes`, which is all that PEM uses. Dropping the other bytes decodes UTF-8,
 * UTF-16 and UTF-32 alike, and removes byte order marks and non-breaking spaces. Lines that are
 * commented out stay out, and escapes from JSON or an environment variable are undone.
 */
export function asciiTextOf(bytes: Buffer): string {
  return bytes
    .toString('latin1')
    .replace(/[^\t\n\r -~]/g, '')
    .replace(/\r\n?/g, '\n')
    .replace(/^[ \t]*(?:[#;]|\/\/[ \t]*-----).*/gm, '')
    .replace(/\\{1,4}[rn]/g, '\n')
    .replaceAll('\\/', '/');
}

/**
 * All blocks of a text, however they are indented or wrapped. Throws TlsConfigurationError for a
 * broken one: OpenSSL would stop reading there and silently drop the rest.
 */
export function pemBlocksOf(text: string, source: string): PemBlock[] {
  const blocks: PemBlock[] = [];
  let open: { readonly label: string; readonly bodyStart: number } | undefined;
  const broken = (problem: string) =>
    unusable(source, `cannot be read: PEM block ${blocks.length + 1} ${problem}`, RESTORE);
  for (const { 0: marker, 1: kind, 2: label = '', index } of text.matchAll(MARKER)) {
    if (open === undefined) {
      if (kind === 'END') throw broken(`(${label}) has no BEGIN line`);
      open = { label, bodyStart: index + marker.length };
      continue;
    }
    if (kind === 'BEGIN' || label !== open.label) break;
    const body = text.slice(open.bodyStart, index);
    const cipher = ENCRYPTION_HEADER.exec(body)?.[1];
    const base64 = body.replace(ENCRYPTION_HEADER, '').replace(/\s/g, '');
    if (!isBase64(base64)) throw broken(`(${label}) is not valid Base64`);
    const header = cipher === undefined ? '' : `Proc-Type: 4,ENCRYPTED\nDEK-Info: ${cipher}\n\n`;
    const position = `PEM block ${blocks.length + 1}`;
    blocks.push({ label, text: pemOf(label, base64, header), position });
    open = undefined;
  }
  if (open !== undefined) throw broken(`(${open.label}) is truncated, it has no END line`);
  // Such as a marker that is cut short, or whose dashes an editor has replaced.
  if ((text.match(/\bBEGIN [A-Z]|^\s*-----B/gm)?.length ?? 0) > blocks.length) {
    throw unusable(source, 'cannot be read: a PEM block has a damaged BEGIN line', RESTORE);
  }
  return blocks;
}
