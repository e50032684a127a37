import { InvalidArgumentError } from '../common/errors.js';

/** Name of a server within its groups: non-empty text. */
export type RaftPeerId = string;

/**
 * A signed 64-bit call id (2^64-1 is -1): a number if it is a safe integer, otherwise a bigint.
 * Call ids are opaque to the receiver, which only echoes them.
 */
export type CallId = number | bigint;

const HEX: readonly string[] = Array.from({ length: 256 }, (_, i) =>
  i.toString(16).padStart(2, '0'),
);

function toUuidText(bytes: Uint8Array): string {
  let text = '';
  for (let i = 0; i < 16; i++) {
    if (i === 4 || i === 6 || i === 8 || i === 10) text += '-';
    text += HEX[bytes[i] ?? 0] ?? '';
  }
  return text;
}

function parseUuidText(text: string, what: string, orElse = ''): Uint8Array {
  const digits = text.replaceAll('-', '');
  if (!/^[0-9a-fA-F]{8}-?([0-9a-fA-F]{4}-?){3}[0-9a-fA-F]{12}$/.test(text)) {
    throw new InvalidArgumentError(`${what}: "${text}" is not a UUID${orElse}`);
  }
  const bytes = new Uint8Array(16);
  for (let i = 0; i < 16; i++) bytes[i] = Number.parseInt(digits.slice(2 * i, 2 * i + 2), 16);
  return bytes;
}

/** 16 bytes, compared bytewise; the UUID text doubles as a map key. */
export abstract class Uuid16 {
  readonly bytes: Uint8Array;
  /** Canonical lower-case UUID text, suitable as a map key. */
  readonly uuid: string;

  protected constructor(bytes: Uint8Array, what: string) {
    if (bytes.length !== 16) {
      throw new InvalidArgumentError(`${what} must have 16 bytes, but has ${bytes.length}`);
    }
    this.bytes = Uint8Array.from(bytes);
    this.uuid = toUuidText(this.bytes);
  }

  get isZero(): boolean {
    return this.bytes.every((byte) => byte === 0);
  }

  /** The last 12 hex digits in upper case, as Ratis prints ids in logs. */
  protected get shortText(): string {
    return this.uuid.slice(-12).toUpperCase();
  }
}

/** Id of a Raft group. */
export class RaftGroupId extends Uuid16 {
  private constructor(bytes: Uint8Array) {
    super(bytes, 'group id');
  }

  static of(bytes: Uint8Array): RaftGroupId {
    return new RaftGroupId(bytes);
  }

  /** Parses a UUID, or text of exactly 16 UTF-8 bytes. */
  static parse(text: string): RaftGroupId {
    const utf8 = new TextEncoder().encode(text);
    if (utf8.length === 16) return new RaftGroupId(utf8);
    return new RaftGroupId(parseUuidText(text, 'group id', ', nor text of 16 bytes'));
  }

  equals(other: RaftGroupId): boolean {
    return this === other || this.uuid === other.uuid;
  }

  override toString(): string {
    return `group-${this.shortText}`;
  }
}

/** Id of a client. Together with the call id, it is the key of the retry cache. */
export class ClientId extends Uuid16 {
  private constructor(bytes: Uint8Array) {
    super(bytes, 'client id');
  }

  static of(bytes: Uint8Array): ClientId {
    return new ClientId(bytes);
  }

  static parse(text: string): ClientId {
    return new ClientId(parseUuidText(text, 'client id'));
  }

  equals(other: ClientId): boolean {
    return this === other || this.uuid === other.uuid;
  }

  override toString(): string {
    return `client-${this.shortText}`;
  }
}

/** `peer@group`, as errors and logs name a division. */
export function memberIdText(peerId: RaftPeerId, groupId: RaftGroupId): string {
  return `${peerId}@${groupId}`;
}
