/** Header compression (RFC 7541). Everything is decoded; headers are sent as plain literals. */
import { ErrorCode, Http2Error } from './frames.js';
import { decodeHuffman } from './huffman.js';

/** Header fields by name. The values of a repeated name are joined with commas. */
export type Headers = Readonly<Record<string, string | undefined>>;

type Field = readonly [name: string, value: string];

/** RFC 7541, appendix A. */
// biome-ignore format: one entry per line would fill a page
const STATIC_TABLE: readonly Field[] = [
  ':authority', ':method=GET', ':method=POST', ':path=/', ':path=/index.html', ':scheme=http',
  ':scheme=https', ':status=200', ':status=204', ':status=206', ':status=304', ':status=400',
  ':status=404', ':status=500', 'accept-charset', 'accept-encoding=gzip, deflate',
  'accept-language', 'accept-ranges', 'accept', 'access-control-allow-origin', 'age', 'allow',
  'authorization', 'cache-control', 'content-disposition', 'content-encoding', 'content-language',
  'content-length', 'content-location', 'content-range', 'content-type', 'cookie', 'date', 'etag',
  'expect', 'expires', 'from', 'host', 'if-match', 'if-modified-since', 'if-none-match',
  'if-range', 'if-unmodified-since', 'last-modified', 'link', 'location', 'max-forwards',
  'proxy-authenticate', 'proxy-authorization', 'range', 'referer', 'refresh', 'retry-after',
  'server', 'set-cookie', 'strict-transport-security', 'transfer-encoding', 'user-agent', 'vary',
  'via', 'www-authenticate',
].map((text) => {
  const [name = '', value = ''] = text.split('=');
  return [name, value];
});

const TABLE_BYTES_MAX = 4_096;
const FIELD_OVERHEAD_BYTES = 32;
const VALID_NAME = /^:?[!#-'*+\-.0-9^-z|~]+$/;
const FORBIDDEN_IN_VALUE = /[\0\r\n]/;

function sizeOf([name, value]: Field): number {
  return name.length + value.length + FIELD_OVERHEAD_BYTES;
}

function malformed(what: string): Http2Error {
  return new Http2Error(`a header block has ${what}`, ErrorCode.COMPRESSION_ERROR);
}

/** Decodes the header blocks of one connection, in order. */
export class HeaderDecoder {
  readonly #listBytesMax: number;
  /** The dynamic table, newest first. */
  readonly #table: Field[] = [];
  #tableBytes = 0;
  #tableBytesMax = TABLE_BYTES_MAX;

  constructor(listBytesMax: number) {
    this.#listBytesMax = listBytesMax;
  }

  /**
   * Returns the headers, or the code to reset their stream with if they are too long or invalid.
   * Throws Http2Error if the block cannot be decoded, which leaves the table unusable.
   */
  decode(block: Buffer): Headers | number {
    const reader = new BlockReader(block);
    const headers: Record<string, string> = Object.create(null);
    let listBytes = 0;
    let refusal: number | undefined;
    let hasRegular = false;
    while (!reader.isAtEnd) {
      const field = this.#next(reader, listBytes === 0);
      if (field === undefined) continue;
      listBytes += sizeOf(field);
      if (listBytes > this.#listBytesMax) refusal ??= ErrorCode.ENHANCE_YOUR_CALM;
      if (refusal !== undefined) continue;
      const [name, value] = field;
      const earlier = headers[name];
      const isInvalid = !VALID_NAME.test(name) || FORBIDDEN_IN_VALUE.test(value);
      const isPseudo = name.startsWith(':');
      hasRegular ||= !isPseudo;
      if (isInvalid || (isPseudo && (earlier !== undefined || hasRegular))) {
        refusal = ErrorCode.PROTOCOL_ERROR;
      }
      headers[name] = earlier === undefined ? value : `${earlier}, ${value}`;
    }
    return refusal ?? headers;
  }

  /** Reads a field, or a new size for the table. */
  #next(reader: BlockReader, isFirst: boolean): Field | undefined {
    const kind = reader.peek();
    if (kind >= 0x80) return this.#at(reader.integer(7));
    if ((kind & 0xe0) === 0x20) {
      this.#tableBytesMax = reader.integer(5);
      if (!isFirst || this.#tableBytesMax > TABLE_BYTES_MAX) throw malformed('a bad table size');
      this.#evict();
      return undefined;
    }
    const isIndexed = kind >= 0x40;
    const index = reader.integer(isIndexed ? 6 : 4);
    const field: Field = [index === 0 ? reader.text() : this.#at(index)[0], reader.text()];
    if (isIndexed) {
      this.#table.unshift(field);
      this.#tableBytes += sizeOf(field);
      this.#evict();
    }
    return field;
  }

  #at(index: number): Field {
    const field = STATIC_TABLE[index - 1] ?? this.#table[index - 1 - STATIC_TABLE.length];
    if (field === undefined) throw malformed(`the unknown index ${index}`);
    return field;
  }

  #evict(): void {
    while (this.#tableBytes > this.#tableBytesMax) {
      this.#tableBytes -= sizeOf(this.#table.pop() as Field);
    }
  }
}

class BlockReader {
  readonly #block: Buffer;
  #at = 0;

  constructor(block: Buffer) {
    this.#block = block;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#block.length;
  }

  peek(): number {
    const byte = this.#block[this.#at];
    if (byte === undefined) throw malformed('an incomplete field');
    return byte;
  }

  /** An integer that starts in the lower `prefixBits` of the next byte. */
  integer(prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 28; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) return value;
    }
    throw malformed('a number that is too large');
  }

  text(): string {
    const isHuffman = this.peek() >= 0x80;
    const length = this.integer(7);
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#block.length) throw malformed('an incomplete field');
    return isHuffman
      ? decodeHuffman(this.#block.subarray(start, this.#at))
      : this.#block.toString('latin1', start, this.#at);
  }

  #byte(): number {
    const byte = this.peek();
    this.#at++;
    return byte;
  }
}

/** A string literal, with one character for each byte. */
function literal(text: string): string {
  if (text.length < 0x7f) return String.fromCharCode(text.length) + text;
  let prefix = '\x7f';
  let rest = text.length - 0x7f;
  for (; rest >= 0x80; rest >>>= 7) prefix += String.fromCharCode(0x80 | (rest & 0x7f));
  return prefix + String.fromCharCode(rest) + text;
}

/**
 * Encodes headers, pseudo-headers first, without using the dynamic table. `clearsTable` announces
 * that, which is required after the peer has changed the size of its table.
 */
export function encodeHeaders(
  headers: Readonly<Record<string, string>>,
  clearsTable: boolean,
): Buffer {
  let pseudo = clearsTable ? '\x20' : '';
  let regular = '';
  for (const [name, value] of Object.entries(headers)) {
    const field = `\0${literal(name)}${literal(value)}`;
    if (name.startsWith(':')) pseudo += field;
    else regular += field;
  }
  return Buffer.from(pseudo + regular, 'latin1');
}
