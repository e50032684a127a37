/** The protobuf encoding, for hot messages: integers are numbers, and bulk data is not copied. */
import { StoreError } from '../model/errors.js';

const VARINT = 0;
const FIXED64 = 1;
const LENGTH = 2;
const FIXED32 = 5;

export function malformed(what: string): StoreError {
  return new StoreError('InvalidArgument', `malformed datanode message: ${what}`);
}

export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Reads the fields of one message. Every method throws `InvalidArgument` on malformed bytes. */
export class WireReader {
  readonly #bytes: Buffer;
  readonly #end: number;
  #position: number;
  /** The wire type of the current field, until its value is read. */
  #unread: number | undefined;

  constructor(bytes: Buffer, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#position = start;
    this.#end = end;
  }

  /** The number of the next field, or 0 at the end. It skips a value that was not read. */
  next(): number {
    if (this.#unread !== undefined) this.#skip(this.#unread);
    this.#unread = undefined;
    if (this.#position === this.#end) return 0;
    const tag = this.#varint();
    if (tag < 8 || tag > 0xffff_ffff) throw malformed('a field number is out of range');
    this.#unread = tag & 7;
    return tag >>> 3;
  }

  /** A safe integer from 0. */
  number(): number {
    this.#expect(VARINT);
    const value = this.#varint();
    if (value > Number.MAX_SAFE_INTEGER) throw malformed('a number is negative or above 2^53');
    return value;
  }

  /** A view of the message. */
  bytes(): Buffer {
    const start = this.#delimited();
    return this.#bytes.subarray(start, this.#position);
  }

  text(): string {
    const start = this.#delimited();
    return this.#bytes.toString('utf8', start, this.#position);
  }

  message(): WireReader {
    const start = this.#delimited();
    return new WireReader(this.#bytes, start, this.#position);
  }

  /** Copies a short value to `offset` of `target`, and returns its length. */
  copyTo(target: Buffer, offset: number): number {
    const start = this.#delimited();
    for (let at = start; at < this.#position; at++) {
      target[offset + at - start] = this.#bytes[at] as number;
    }
    return this.#position - start;
  }

  get remaining(): number {
    return this.#end - this.#position;
  }

  #expect(wireType: number): void {
    if (this.#unread !== wireType) throw malformed('a field has the wrong type');
    this.#unread = undefined;
  }

  #delimited(): number {
    this.#expect(LENGTH);
    return this.#advance(this.#varint());
  }

  #advance(count: number): number {
    if (count > this.remaining) throw malformed('it ends inside a field');
    this.#position += count;
    return this.#position - count;
  }

  #varint(): number {
    let value = 0;
    for (let scale = 1; scale < 2 ** 70 && this.#position < this.#end; scale *= 128) {
      const byte = this.#bytes[this.#position++] as number;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
    throw malformed('a number has no end');
  }

  #skip(wireType: number): void {
    if (wireType === VARINT) this.#varint();
    else if (wireType === LENGTH) this.#advance(this.#varint());
    else if (wireType === FIXED64) this.#advance(8);
    else if (wireType === FIXED32) this.#advance(4);
    else throw malformed(`unknown wire type ${wireType}`);
  }
}

const INITIAL_BYTES = 256;
const MAX_VARINT_BYTES = 8;

/** Writes one message. */
export class WireWriter {
  #bytes = Buffer.allocUnsafe(INITIAL_BYTES);
  #length = 0;
  #tailBytes = 0;

  number(field: number, value: number): void {
    this.#varint(field * 8 + VARINT);
    this.#varint(value);
  }

  text(field: number, value: string): void {
    const length = Buffer.byteLength(value);
    this.#head(field, length);
    this.#reserve(length);
    if (length > 0) this.#length += this.#bytes.write(value, this.#length);
  }

  /** A short value: the bytes from `start` to `end`. */
  bytes(field: number, source: Uint8Array, start: number, end: number): void {
    this.#head(field, end - start);
    this.#reserve(end - start);
    for (let at = start; at < end; at++) this.#bytes[this.#length++] = source[at] as number;
  }

  /** Ends with a field whose value the caller sends after the result. Only `end` may follow. */
  tail(field: number, length: number): void {
    this.#head(field, length);
    this.#tailBytes = length;
  }

  /** Starts a nested message. Pass the result to `end`. */
  begin(field: number): number {
    this.#head(field, 0);
    return this.#length;
  }

  end(start: number): void {
    const end = this.#length;
    const length = end - start + this.#tailBytes;
    let extra = 0;
    for (let rest = length; rest > 127; rest >>>= 7) extra++;
    this.#reserve(extra + MAX_VARINT_BYTES);
    if (extra > 0) this.#bytes.copyWithin(start + extra, start, end);
    this.#length = start - 1;
    this.#varint(length);
    this.#length = end + extra;
  }

  finish(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  #head(field: number, length: number): void {
    this.#varint(field * 8 + LENGTH);
    this.#varint(length);
  }

  #varint(value: number): void {
    this.#reserve(MAX_VARINT_BYTES);
    let rest = value;
    for (; rest > 127; rest = Math.floor(rest / 128)) {
      this.#bytes[this.#length++] = (rest % 128) | 128;
    }
    this.#bytes[this.#length++] = rest;
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(2 * (this.#length + count));
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
  }
}
