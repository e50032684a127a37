import {
  type DescMessage,
  type DescService,
  fromBinary,
  type Message,
  toBinary,
} from '@bufbuild/protobuf';
import { type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect';

/** A message in a form that can be compared: text where bytes are text, enums by name. */
export type Value =
  | string
  | number
  | boolean
  | readonly Value[]
  | { readonly [key: string]: Value };

/** What the path of a call names. */
export interface Method {
  readonly name: string;
  readonly input: DescMessage;
  readonly output: DescMessage;
}

/** The service descriptors in Kontiki's generated code, which are not part of its public API. */
const SERVICES_MODULE = new URL(
  '../../../packages/kontiki/dist/proto/gen/ratis/grpc/services_pb.js',
  import.meta.url,
);

async function readMethods(): Promise<ReadonlyMap<string, Method>> {
  const module = (await import(SERVICES_MODULE.href)) as Readonly<Record<string, unknown>>;
  const services = Object.entries(module)
    .filter(([name]) => name.endsWith('Service'))
    .map(([, service]) => service as DescService);
  return new Map(
    services.flatMap((service) =>
      service.methods.map(
        ({ name, input, output }) =>
          [`/${service.typeName}/${name}`, { name, input, output }] as const,
      ),
    ),
  );
}

/** All methods of the protocol by their paths. */
export const METHODS = await readMethods();

const PRINTABLE = /^[\x20-\x7e\n]*$/;
const UUID_BYTES = 16;

function ofBytes(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes);
  const text = buffer.toString('latin1');
  if (PRINTABLE.test(text)) return text;
  const hex = buffer.toString('hex');
  if (bytes.length !== UUID_BYTES) return `bytes ${hex}`;
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
}

/** 64-bit numbers are signed in Java. */
function ofNumber(value: bigint): Value {
  const signed = BigInt.asIntN(64, value);
  const number = Number(signed);
  return Number.isSafeInteger(number) ? number : String(signed);
}

function ofScalar(value: unknown): Value {
  if (value instanceof Uint8Array) return ofBytes(value);
  if (typeof value === 'bigint') return ofNumber(value);
  return value as string | number | boolean;
}

function ofMessage(message: ReflectMessage): Value {
  const entries: [string, Value][] = [];
  for (const field of message.fields) {
    if (!message.isSet(field)) continue;
    const enumName = (value: unknown) =>
      field.enum?.value[value as number]?.name ?? `unknown ${String(value)}`;
    if (field.fieldKind === 'message') {
      entries.push([field.name, ofMessage(message.get(field))]);
    } else if (field.fieldKind === 'list') {
      const items = [...message.get(field)].map((item) => {
        if (field.listKind === 'message') return ofMessage(item as ReflectMessage);
        return field.listKind === 'enum' ? enumName(item) : ofScalar(item);
      });
      entries.push([field.name, items]);
    } else if (field.fieldKind === 'enum') {
      entries.push([field.name, enumName(message.get(field))]);
    } else if (field.fieldKind === 'scalar') {
      entries.push([field.name, ofScalar(message.get(field))]);
    } else {
      entries.push([field.name, Object.fromEntries(message.get(field)) as Value]);
    }
  }
  for (const { no, data } of message.message.$unknown ?? []) {
    entries.push([`unknown field ${no}`, ofBytes(data)]);
  }
  return Object.fromEntries(entries);
}

export interface DecodedMessage {
  readonly value: Value;
  /** Whether the bytes are in Java's canonical form: fields in order, no default values. */
  readonly isCanonical: boolean;
}

/** Decodes a message body. Throws if it is not of that type. */
export function decodeMessage(schema: DescMessage, body: Uint8Array): DecodedMessage {
  const message: Message = fromBinary(schema, body);
  return {
    value: ofMessage(reflect(schema, message)),
    isCanonical: Buffer.compare(toBinary(schema, message), body) === 0,
  };
}
