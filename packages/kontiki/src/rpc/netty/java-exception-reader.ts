/**
 * Reads a Java-serialized exception as data: nothing is looked up or created by a name in the
 * stream (spec: wire-netty A4).
 */

import { MalformedMessageError } from '../../proto/wire/errors.js';

export const EXCEPTION_MAX_BYTES = 1024 * 1024;
/** The limit on nested objects, such as causes, and on the superclasses of a class. */
export const EXCEPTION_MAX_DEPTH = 64;

const MAGIC_AND_VERSION = 0xaced_0005;
export const FIRST_HANDLE = 0x7e_0000;

/** The type codes of the stream. */
export const Code = {
  NULL: 0x70,
  REFERENCE: 0x71,
  CLASS_DESCRIPTOR: 0x72,
  OBJECT: 0x73,
  STRING: 0x74,
  ARRAY: 0x75,
  CLASS: 0x76,
  BLOCK: 0x77,
  END_BLOCK: 0x78,
  LONG_BLOCK: 0x7a,
  LONG_STRING: 0x7c,
  ENUM: 0x7e,
} as const;

/** Flags of a class whose instances have more data after their fields. */
const HAS_CUSTOM_DATA = 0x01 | 0x08;
const PRIMITIVE_BYTES = new Map(Object.entries({ B: 1, Z: 1, C: 2, S: 2, F: 4, I: 4, D: 8, J: 8 }));

export interface JavaException {
  readonly javaClass: string;
  readonly message: string;
  readonly cause?: JavaException | undefined;
}

interface JavaClass {
  readonly kind: 'class';
  readonly name: string;
  flags: number;
  /** `sizeBytes` is undefined for a field that holds an object. */
  fields: readonly { readonly name: string; readonly sizeBytes: number | undefined }[];
  parent: JavaClass | undefined;
}

interface JavaObject {
  readonly kind: 'object';
  readonly javaClass: string;
  message?: Value;
  cause?: Value;
}

/** Undefined stands for null, and for everything that an exception's text does not need. */
type Value = string | JavaClass | JavaObject | undefined;

function isObject(value: Value): value is JavaObject {
  return typeof value === 'object' && value.kind === 'object';
}

/** Modified UTF-8: every UTF-16 code unit is encoded on its own. */
function textOf(bytes: Uint8Array): string {
  let text = '';
  for (let i = 0; i < bytes.length; ) {
    let unit = bytes[i++] as number;
    const more = unit < 0x80 ? 0 : unit < 0xe0 ? 1 : 2;
    if (more > 0) unit &= more === 1 ? 0x1f : 0x0f;
    for (let n = 0; n < more; n++) unit = (unit << 6) | ((bytes[i++] ?? 0) & 0x3f);
    text += String.fromCharCode(unit);
  }
  return text;
}

class ObjectStream {
  /** The name of the first class in the stream, which is that of the exception. */
  firstClass: string | undefined;
  readonly #bytes: Uint8Array;
  readonly #handles: Value[] = [];
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  read(): Value {
    if (this.#unsigned(4) !== MAGIC_AND_VERSION) {
      throw new MalformedMessageError('not a Java object stream');
    }
    return this.#value(0);
  }

  #take(count: number): Uint8Array {
    const end = this.#position + count;
    if (end > EXCEPTION_MAX_BYTES) {
      throw new MalformedMessageError(`more than ${EXCEPTION_MAX_BYTES} bytes`);
    }
    if (end > this.#bytes.length) throw new MalformedMessageError('truncated');
    const bytes = this.#bytes.subarray(this.#position, end);
    this.#position = end;
    return bytes;
  }

  #unsigned(sizeBytes: number): number {
    return this.#take(sizeBytes).reduce((value, byte) => value * 256 + byte, 0);
  }

  #text(lengthBytes = 2): string {
    return textOf(this.#take(this.#unsigned(lengthBytes)));
  }

  #remember<T extends Value>(value: T): T {
    this.#handles.push(value);
    return value;
  }

  #value(depth: number, code = this.#unsigned(1)): Value {
    if (depth > EXCEPTION_MAX_DEPTH) {
      throw new MalformedMessageError(`nested deeper than ${EXCEPTION_MAX_DEPTH}`);
    }
    switch (code) {
      case Code.NULL:
        return undefined;
      case Code.REFERENCE:
        return this.#reference();
      case Code.STRING:
        return this.#remember(this.#text());
      case Code.LONG_STRING:
        return this.#remember(this.#text(8));
      case Code.CLASS_DESCRIPTOR:
        return this.#descriptor(depth + 1);
      case Code.OBJECT:
        return this.#object(depth + 1);
      case Code.ARRAY:
        this.#skipArray(depth + 1);
        return undefined;
      case Code.CLASS:
      case Code.ENUM:
        this.#class(depth + 1);
        this.#remember(undefined);
        if (code === Code.ENUM) this.#value(depth + 1);
        return undefined;
      default:
        throw new MalformedMessageError(`unknown type code ${code}`);
    }
  }

  #reference(): Value {
    const index = this.#unsigned(4) - FIRST_HANDLE;
    if (index >= 0 && index < this.#handles.length) return this.#handles[index];
    throw new MalformedMessageError('a reference to nothing');
  }

  #optionalClass(depth: number): JavaClass | undefined {
    const value = this.#value(depth);
    if (value === undefined || (typeof value === 'object' && value.kind === 'class')) return value;
    throw new MalformedMessageError('not a class');
  }

  #class(depth: number): JavaClass {
    const type = this.#optionalClass(depth);
    if (type === undefined) throw new MalformedMessageError('an object without a class');
    return type;
  }

  #descriptor(depth: number): JavaClass {
    const name = this.#text();
    this.firstClass ??= name;
    this.#take(8); // serialVersionUID
    const type: JavaClass = { kind: 'class', name, flags: 0, fields: [], parent: undefined };
    this.#remember(type);
    type.flags = this.#unsigned(1);
    type.fields = Array.from({ length: this.#unsigned(2) }, () => {
      const sizeBytes = PRIMITIVE_BYTES.get(String.fromCharCode(this.#unsigned(1)));
      const field = { name: this.#text(), sizeBytes };
      if (sizeBytes === undefined) this.#value(depth); // the name of its type
      return field;
    });
    this.#skipCustomData(depth);
    type.parent = this.#optionalClass(depth);
    return type;
  }

  #object(depth: number): JavaObject {
    const own = this.#class(depth);
    const object = this.#remember<JavaObject>({ kind: 'object', javaClass: own.name });
    const chain: JavaClass[] = [];
    for (let type: JavaClass | undefined = own; type !== undefined; type = type.parent) {
      // A class can name itself as its superclass.
      if (chain.push(type) > EXCEPTION_MAX_DEPTH) {
        throw new MalformedMessageError(`more than ${EXCEPTION_MAX_DEPTH} superclasses`);
      }
    }
    for (const type of chain.reverse()) {
      for (const { name, sizeBytes } of type.fields) {
        if (sizeBytes !== undefined) this.#take(sizeBytes);
        const value = sizeBytes === undefined ? this.#value(depth) : undefined;
        if (type.name !== 'java.lang.Throwable') continue;
        if (name === 'detailMessage') object.message = value;
        if (name === 'cause') object.cause = value;
      }
      if ((type.flags & HAS_CUSTOM_DATA) !== 0) this.#skipCustomData(depth);
    }
    return object;
  }

  #skipArray(depth: number): void {
    const sizeBytes = PRIMITIVE_BYTES.get(this.#class(depth).name.charAt(1));
    this.#remember(undefined);
    const length = this.#unsigned(4);
    if (sizeBytes !== undefined) this.#take(length * sizeBytes);
    else for (let i = 0; i < length; i++) this.#value(depth);
  }

  #skipCustomData(depth: number): void {
    for (let code = this.#unsigned(1); code !== Code.END_BLOCK; code = this.#unsigned(1)) {
      if (code === Code.BLOCK) this.#take(this.#unsigned(1));
      else if (code === Code.LONG_BLOCK) this.#take(this.#unsigned(4));
      else this.#value(depth, code);
    }
  }
}

/** An exception without a cause has itself as the cause, and causes may form a cycle. */
function exceptionOf(object: JavaObject, effects: readonly JavaObject[]): JavaException {
  const { javaClass, message, cause } = object;
  const chain = [...effects, object];
  const hasCause = isObject(cause) && !chain.includes(cause) && chain.length < EXCEPTION_MAX_DEPTH;
  return {
    javaClass,
    message: typeof message === 'string' ? message : '',
    cause: hasCause ? exceptionOf(cause, chain) : undefined,
  };
}

/** For bytes that cannot be read, the result has the class if that is known, and says why. */
export function readJavaException(bytes: Uint8Array): JavaException {
  const stream = new ObjectStream(bytes);
  try {
    const value = stream.read();
    if (!isObject(value)) throw new MalformedMessageError('not an object');
    return exceptionOf(value, []);
  } catch (error) {
    if (!(error instanceof MalformedMessageError)) throw error;
    const message = `the server's exception cannot be read: ${error.message}`;
    return { javaClass: stream.firstClass ?? 'java.io.IOException', message };
  }
}
