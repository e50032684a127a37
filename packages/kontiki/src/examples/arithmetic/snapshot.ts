import { InvalidArgumentError } from '../../common/errors.js';

/*
 * Java serializes a `java.util.HashMap<String, Double>` (spec: examples 4.3). Except for entries,
 * that stream is fixed: descriptors of three classes, and references to earlier objects by their
 * sequential handles.
 */
const LOAD_FACTOR = 0.75;
const EMPTY_BUCKETS = 16;

const TEXT = 0x74;
const REFERENCE = 0x71;
const OBJECT = 0x73;
const END = 0x78;
const FIRST_HANDLE = 0x7e0000;
/** The handles of the map and its class. */
const MAP_HANDLES = 2;
/** Class descriptors of Double and Number. */
const DOUBLE_CLASS_HANDLES = 2;

function utf8(text: string): Buffer {
  return Buffer.from(text, 'utf8');
}

/** A string in a class descriptor: its length, then UTF-8. */
function shortText(text: string): Buffer {
  const bytes = utf8(text);
  return Buffer.concat([Buffer.of(bytes.length >> 8, bytes.length & 0xff), bytes]);
}

/** Stream head, object, and the class HashMap, up to the value of loadFactor. */
const MAP_HEAD = Buffer.concat([
  Buffer.from('aced0005', 'hex'),
  Buffer.from('7372', 'hex'),
  shortText('java.util.HashMap'),
  Buffer.from('0507dac1c31660d1030002', 'hex'),
  utf8('F'),
  shortText('loadFactor'),
  utf8('I'),
  shortText('threshold'),
  Buffer.from('7870', 'hex'),
]);
/** A block of 8 bytes: numbers of buckets and of entries. */
const SIZES_HEAD = Buffer.from('7708', 'hex');
/** The descriptor of Double, with its `value` field and its superclass Number. */
const DOUBLE_CLASS = Buffer.concat([
  Buffer.from('72', 'hex'),
  shortText('java.lang.Double'),
  Buffer.from('80b3c24a296bfb04020001', 'hex'),
  utf8('D'),
  shortText('value'),
  Buffer.from('7872', 'hex'),
  shortText('java.lang.Number'),
  Buffer.from('86ac951d0b94e08b0200007870', 'hex'),
]);

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

function reference(handle: number): Buffer {
  return Buffer.concat([Buffer.of(REFERENCE), int32(FIRST_HANDLE + handle)]);
}

/** The variables as Java serializes them, in the order of their names. */
export function encodeArithmeticSnapshot(variables: ReadonlyMap<string, number>): Uint8Array {
  const { size } = variables;
  const capacity =
    size === 0 ? EMPTY_BUCKETS : 2 ** Math.ceil(Math.log2(Math.floor(size / LOAD_FACTOR + 1)));
  const loadFactor = Buffer.alloc(4);
  loadFactor.writeFloatBE(LOAD_FACTOR);
  const threshold = size === 0 ? 0 : Math.floor(capacity * LOAD_FACTOR);
  const parts = [MAP_HEAD, loadFactor, int32(threshold)];
  parts.push(SIZES_HEAD, int32(capacity), int32(size));
  // The first key has the first handle after the map's.
  const doubleClass = MAP_HANDLES + 1;
  const names = [...variables.keys()].sort();
  for (const [i, name] of names.entries()) {
    const value = Buffer.alloc(8);
    value.writeDoubleBE(variables.get(name) ?? 0);
    parts.push(Buffer.of(TEXT), shortText(name), Buffer.of(OBJECT));
    parts.push(i === 0 ? DOUBLE_CLASS : reference(doubleClass), value);
  }
  return Buffer.concat([...parts, Buffer.of(END)]);
}

function notASnapshot(reason: string): InvalidArgumentError {
  return new InvalidArgumentError(`this is not a snapshot of variables: ${reason}`);
}

class SnapshotReader {
  readonly #bytes: Buffer;
  /** Strings and numbers by handle; undefined for other objects. */
  readonly #handles: (string | number | undefined)[] = Array(MAP_HANDLES).fill(undefined);
  #doubleClass = -1;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  read(): Map<string, number> {
    this.#expect(MAP_HEAD);
    // The reader ignores the load factor, the threshold and the number of buckets.
    this.#take(8);
    this.#expect(SIZES_HEAD);
    this.#take(4);
    const size = this.#take(4).readInt32BE();
    const variables = new Map<string, number>();
    for (let i = 0; i < size; i++) variables.set(this.#key(), this.#value());
    if (this.#take(1)[0] !== END) throw notASnapshot('it does not end after the last entry');
    if (this.#offset !== this.#bytes.length) throw notASnapshot('something follows its end');
    if (size < 0 || variables.size !== size) throw notASnapshot(`it does not have ${size} names`);
    return variables;
  }

  #key(): string {
    if (this.#take(1)[0] !== TEXT) throw notASnapshot('a key is not a string');
    const text = this.#take(this.#take(2).readUInt16BE()).toString('utf8');
    this.#handles.push(text);
    return text;
  }

  #value(): number {
    const type = this.#take(1)[0];
    if (type === REFERENCE) return this.#numberBefore();
    if (type !== OBJECT) throw notASnapshot('a value is not an object');
    if (this.#doubleClass < 0) {
      this.#expect(DOUBLE_CLASS);
      this.#doubleClass = this.#handles.length;
      this.#handles.push(...Array<undefined>(DOUBLE_CLASS_HANDLES).fill(undefined));
    } else {
      this.#expect(reference(this.#doubleClass));
    }
    const value = this.#take(8).readDoubleBE();
    this.#handles.push(value);
    return value;
  }

  /** Two variables may share one object. */
  #numberBefore(): number {
    const value = this.#handles[this.#take(4).readInt32BE() - FIRST_HANDLE];
    if (typeof value !== 'number') throw notASnapshot('a value refers to something else');
    return value;
  }

  #expect(bytes: Buffer): void {
    const at = this.#offset;
    if (!this.#take(bytes.length).equals(bytes)) throw notASnapshot(`wrong bytes from ${at} on`);
  }

  #take(count: number): Buffer {
    const end = this.#offset + count;
    if (end > this.#bytes.length) throw notASnapshot('it ends early');
    const taken = this.#bytes.subarray(this.#offset, end);
    this.#offset = end;
    return taken;
  }
}

/** Decodes the variables in a snapshot file. Throws InvalidArgumentError if it is invalid. */
export function decodeArithmeticSnapshot(bytes: Uint8Array): Map<string, number> {
  return new SnapshotReader(bytes).read();
}
