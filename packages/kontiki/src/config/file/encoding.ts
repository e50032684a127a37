import { excerpt, lineAt, refusal, type Warnings } from './setting.js';

type WideEncoding = 'UTF-16LE' | 'UTF-16BE' | 'UTF-32LE' | 'UTF-32BE';

/** Longest first: the mark of UTF-32LE begins with that of UTF-16LE. */
const BYTE_ORDER_MARKS: readonly (readonly [string, WideEncoding])[] = [
  ['\xff\xfe\0\0', 'UTF-32LE'],
  ['\0\0\xfe\xff', 'UTF-32BE'],
  ['\xff\xfe', 'UTF-16LE'],
  ['\xfe\xff', 'UTF-16BE'],
];

/** Without a mark, the zero bytes of the first character tell: it is ASCII in any real file. */
const ZERO_PATTERNS: readonly (readonly [RegExp, WideEncoding])[] = [
  [/^[\t-~]\0\0\0/, 'UTF-32LE'],
  [/^\0\0\0[\t-~]/, 'UTF-32BE'],
  [/^[\t-~]\0/, 'UTF-16LE'],
  [/^\0[\t-~]/, 'UTF-16BE'],
];

const DECLARED_ENCODING = /^<\?xml[^>]*?\sencoding\s*=\s*["']([^"']*)["']/;
const LATIN_1 = /^(iso[-_]?8859[-_]1|latin-?1)$/i;
/** All control characters of ASCII but tab, the line ends and form feed. */
const BINARY = /[^\P{Cc}\t\n\f\r\u007f-\u009f]/u;
const SAVE_AS_UTF_8 = 'save the file as UTF-8';

/** Whether a decoded file is XML. No key of a properties file begins like this. */
export function isXml(text: string): boolean {
  return /^\s*<[?!a-zA-Z]/.test(text);
}

/** ISO 8859-1, in which every byte is the character of its number. */
function latin1(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
}

/** Undefined when the bytes are invalid in that encoding. */
function strictly(bytes: Uint8Array, encoding: string): string | undefined {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}

/** Invalid units become U+FFFD, as they do in TextDecoder, which has no UTF-32. */
function utf32(bytes: Uint8Array, isLittleEndian: boolean): string {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let text = '';
  for (let at = 0; at < bytes.length; at += 4) {
    const point = at + 4 <= bytes.length ? view.getUint32(at, isLittleEndian) : 0xfffd;
    const isValid = point <= 0x10ffff && (point < 0xd800 || point > 0xdfff);
    text += String.fromCodePoint(isValid ? point : 0xfffd);
  }
  return text.replace(/^\ufeff/, '');
}

function invalid(file: string, lossy: string, encoding: string): Error {
  const line = lineAt(lossy, lossy.indexOf('\ufffd'));
  return refusal({ file, line }, `this line is not valid ${encoding}; ${SAVE_AS_UTF_8}`);
}

function decodeWide(bytes: Uint8Array, raw: string, encoding: WideEncoding, file: string): string {
  const isUtf32 = encoding.startsWith('UTF-32');
  const text = isUtf32
    ? utf32(bytes, encoding === 'UTF-32LE')
    : new TextDecoder(encoding).decode(bytes);
  // `echo ... >> FILE` appends single bytes, which read as valid Chinese characters.
  const appended = raw.search(/raft\.|kontiki\./);
  if (appended >= 0) {
    const line = lineAt(text, appended / (isUtf32 ? 4 : 2));
    throw refusal({ file, line }, `the file mixes ${encoding} and UTF-8; ${SAVE_AS_UTF_8}`);
  }
  if (text.includes('\ufffd')) throw invalid(file, text, encoding);
  return text;
}

function decodeXml(bytes: Uint8Array, raw: string, file: string, warnings: Warnings): string {
  // A byte order mark hides the declaration from this pattern, and so wins over it.
  const declared = DECLARED_ENCODING.exec(raw)?.[1] ?? 'UTF-8';
  // The declaration was readable in single bytes, so the file was converted without it.
  const encoding = /^(utf-?(8|16|32)|(us-)?ascii$)/i.test(declared) ? 'UTF-8' : declared;
  const at = { file, line: 1 };
  if (encoding !== 'UTF-8' && /[^\0-~]/.test(strictly(bytes, 'UTF-8') ?? '')) {
    warnings.add(at, `the file is read as ${excerpt(declared)}, as declared, but looks like UTF-8`);
  }
  if (LATIN_1.test(encoding)) return raw;
  let lossy: string;
  try {
    lossy = new TextDecoder(encoding).decode(bytes);
  } catch (error) {
    throw refusal(at, `encoding ${excerpt(declared)} is not supported; ${SAVE_AS_UTF_8}`, error);
  }
  if (strictly(bytes, encoding) === undefined) throw invalid(file, lossy, encoding);
  return lossy;
}

/** Line by line, so that one ISO 8859-1 comment does not garble the UTF-8 of the other lines. */
function decodeProperties(bytes: Uint8Array, raw: string): string {
  return (
    strictly(bytes, 'UTF-8') ??
    raw.replace(
      /[^\r\n]+/g,
      (line, at: number) =>
        strictly(bytes.subarray(at, at + line.length), 'UTF-8') ??
        line.replace(/^\xef\xbb\xbf/, ''),
    )
  );
}

function decodeBytes(bytes: Uint8Array, file: string, warnings: Warnings): string {
  const raw = latin1(bytes);
  const wide =
    BYTE_ORDER_MARKS.find(([mark]) => raw.startsWith(mark)) ??
    ZERO_PATTERNS.find(([pattern]) => pattern.test(raw));
  if (wide !== undefined) return decodeWide(bytes, raw, wide[1], file);
  return isXml(raw.replace(/^\xef\xbb\xbf/, ''))
    ? decodeXml(bytes, raw, file, warnings)
    : decodeProperties(bytes, raw);
}

/** The text of a configuration file. Throws ConfigurationFileError when it is not text. */
export function decodeFile(bytes: Uint8Array, file: string, warnings: Warnings): string {
  // Ctrl-Z is the end-of-file mark that `copy a+b` appends on Windows.
  const decoded = decodeBytes(bytes, file, warnings);
  const text = decoded.endsWith('\x1a') ? decoded.slice(0, -1) : decoded;
  const binary = BINARY.exec(text);
  if (binary === null) return text;
  throw refusal(
    { file, line: lineAt(text, binary.index) },
    `control character ${binary[0]}: the file is binary, or mixes encodings; ${SAVE_AS_UTF_8} text`,
  );
}
