import { type DescMessage, fromBinary, type MessageShape } from '@bufbuild/protobuf';
import { configureTextEncoding, getTextEncoding } from '@bufbuild/protobuf/wire';

const options = { ignoreBOM: true };
const lenient = new TextDecoder('utf-8', options);
const strict = new TextDecoder('utf-8', { ...options, fatal: true });

function decodeUtf8(bytes: Uint8Array, isStrict?: boolean): string {
  return (isStrict === true ? strict : lenient).decode(bytes);
}

/**
 * Decodes a message without altering its strings. Protobuf-ES strips a leading U+FEFF, so a key
 * would change on each decode, and a server restored from a snapshot would diverge. The text
 * decoder is process-wide and shared with other code, so it is replaced for this call only.
 */
export function readMessage<T extends DescMessage>(schema: T, bytes: Uint8Array): MessageShape<T> {
  const usual = getTextEncoding();
  configureTextEncoding({ ...usual, decodeUtf8 });
  try {
    return fromBinary(schema, bytes);
  } finally {
    configureTextEncoding(usual);
  }
}
