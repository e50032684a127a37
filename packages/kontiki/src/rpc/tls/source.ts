import type { PemSource } from '../transport.js';
import { type TlsConfigurationError, unusable } from './errors.js';

/** The largest key, certificate bundle or set of revocation lists, in bytes. */
export const TLS_SOURCE_BYTES_MAX = 64 * 1024 * 1024;

/** The content of one TLS option, and what messages call it. */
export interface Source {
  readonly name: string;
  readonly content: PemSource;
  readonly passphrase: string | undefined;
  /** The option that gives the passphrase. */
  readonly passphraseName: string;
}

/** The source is encrypted, and its passphrase is missing or wrong. */
export function passphraseError(source: Source, what: string): TlsConfigurationError {
  const { name, passphrase, passphraseName } = source;
  return passphrase === undefined
    ? unusable(name, `is ${what}`, `give its passphrase with ${passphraseName}`)
    : unusable(name, `is ${what}, and the passphrase is wrong`, `correct ${passphraseName}`);
}
