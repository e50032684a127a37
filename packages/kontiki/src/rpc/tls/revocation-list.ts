import { constants, type KeyObject, verify, type X509Certificate } from 'node:crypto';
import { derOf } from './pem.js';

/** DER tags (ITU-T X.690). */
const INTEGER = 0x02;
const SEQUENCE = 0x30;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;

const DIGESTS = ['sha256', 'sha384', 'sha512', 'sha224', 'sha1'];

interface Element {
  readonly tag: number;
  /** With tag and length. */
  readonly whole: Uint8Array;
  readonly content: Uint8Array;
}

/**
 * A certificate revocation list (RFC 5280, 5). TLS enforces it during a handshake and never again;
 * this class serves to check a list before it is used, and to find open connections that it ends.
 */
export class RevocationList {
  readonly pem: string;
  readonly thisUpdateMs: number;
  /** Infinity when the list names no such time. */
  readonly nextUpdateMs: number;
  readonly #signed: Uint8Array;
  readonly #signature: Uint8Array;
  readonly #entries: Uint8Array | undefined;
  #serialNumbers: ReadonlySet<string> | undefined;

  /** `pem` is a list that OpenSSL has parsed. */
  constructor(pem: string) {
    this.pem = pem;
    const [signed, , signature] = partsOf(partsOf(derOf(pem))[0]?.content);
    this.#signed = signed?.whole ?? new Uint8Array(0);
    this.#signature = signature?.content.subarray(1) ?? new Uint8Array(0);
    // An optional version, algorithm and issuer precede one or two times and the entries.
    const parts = partsOf(signed?.content);
    const rest = parts.slice(parts[0]?.tag === INTEGER ? 3 : 2);
    const times = rest.filter(({ tag }) => tag === UTC_TIME || tag === GENERALIZED_TIME);
    [this.thisUpdateMs = 0, this.nextUpdateMs = Number.POSITIVE_INFINITY] = times.map(timeOf);
    this.#entries = rest.find(({ tag }) => tag === SEQUENCE)?.content;
  }

  isSignedBy({ publicKey }: X509Certificate): boolean {
    return schemesOf(publicKey).some(([digest, options]) =>
      verify(digest, this.#signed, { key: publicKey, ...options }, this.#signature),
    );
  }

  /** The issuer is known by its key, since two CAs can have the same name. */
  revokes(certificate: X509Certificate, issuer: X509Certificate): boolean {
    this.#serialNumbers ??= new Set(partsOf(this.#entries).map(serialNumberOf));
    const serialNumber = BigInt(certificate.serialNumber.replace(/^-?/, '0x'));
    const sign = certificate.serialNumber.startsWith('-') ? -1n : 1n;
    return this.#serialNumbers.has(String(sign * serialNumber)) && this.isSignedBy(issuer);
  }
}

/** The digests and paddings with which a key of this type signs. */
function schemesOf(key: KeyObject): [digest: string | null, options: object][] {
  const { asymmetricKeyType: type = '', asymmetricKeyDetails: details } = key;
  if (!['ec', 'dsa', 'rsa', 'rsa-pss'].includes(type)) return [[null, {}]];
  // An RSA-PSS key may be restricted to one digest, and OpenSSL throws on any other.
  if (details?.hashAlgorithm !== undefined) return [[details.hashAlgorithm, {}]];
  const paddings = type === 'rsa' ? [{}, { padding: constants.RSA_PKCS1_PSS_PADDING }] : [{}];
  return paddings.flatMap((padding) => DIGESTS.map((name): [string, object] => [name, padding]));
}

function serialNumberOf(entry: Element): string {
  const bytes = Buffer.from(partsOf(entry.content)[0]?.content ?? []);
  return String(BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`)));
}

function timeOf({ tag, content }: Element): number {
  const digits = Buffer.from(content).toString('latin1');
  const century = tag === GENERALIZED_TIME ? '' : digits < '50' ? '20' : '19';
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)/;
  return Date.parse(`${century}${digits}`.replace(parts, '$1-$2-$3T$4:$5:$6'));
}

/** The consecutive DER elements in `bytes`. */
function partsOf(bytes: Uint8Array = new Uint8Array(0)): Element[] {
  const parts: Element[] = [];
  for (let at = 0; at + 1 < bytes.length; ) {
    const tag = bytes[at] ?? 0;
    let length = bytes[at + 1] ?? 0;
    let start = at + 2;
    if (length > 0x80) {
      const end = start + length - 0x80;
      for (length = 0; start < end; start++) length = length * 256 + (bytes[start] ?? 0);
    }
    const next = start + length;
    parts.push({ tag, whole: bytes.subarray(at, next), content: bytes.subarray(start, next) });
    at = next;
  }
  return parts;
}
