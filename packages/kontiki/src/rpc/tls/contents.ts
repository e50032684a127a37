/** Takes from the PEM blocks of a TLS option what that option is for. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { unusable } from './errors.js';
import type { PemBlock } from './pem.js';
import { RevocationList } from './revocation-list.js';
import { passphraseError, type Source } from './source.js';

export interface LoadedCertificate {
  readonly certificate: X509Certificate;
  /** Keeps the trust settings that OpenSSL appends to a TRUSTED CERTIFICATE. */
  readonly block: PemBlock;
}

const CERTIFICATE = /^(?:TRUSTED |X509 )?CERTIFICATE$/;
const PRIVATE_KEY = /^(?:ENCRYPTED |RSA |EC |DSA )?PRIVATE KEY$/;
const REVOCATION_LIST = /^X509 CRL$/;

const SWAPPED = 'check whether options or files are swapped';

/** What a block is, and the next step when it stands in the wrong place. */
const KINDS: readonly (readonly [label: RegExp, kind: string, nextStep: string])[] = [
  [/REQUEST$/, 'a certificate signing request (CSR)', 'have the CA sign it, and give the result'],
  [/^OPENSSH/, 'an OpenSSH key', 'convert a copy with `ssh-keygen -p -m PKCS8 -f FILE`'],
  [PRIVATE_KEY, 'a private key', SWAPPED],
  [CERTIFICATE, 'a certificate', SWAPPED],
  [REVOCATION_LIST, 'a revocation list', SWAPPED],
  [/PUBLIC KEY$/, 'a public key', 'a public key alone is of no use for TLS'],
];

function select(blocks: readonly PemBlock[], label: RegExp, what: string, name: string) {
  const selected = blocks.filter((block) => label.test(block.label));
  if (selected.length > 0) return selected;
  const [, kind = `a block of type ${blocks[0]?.label}`, nextStep = SWAPPED] =
    KINDS.find(([other]) => blocks.some((block) => other.test(block.label))) ?? [];
  throw unusable(name, `holds ${kind}, but no ${what}`, `${nextStep}: give the ${what} here`);
}

function corrupt(name: string, { position, label }: PemBlock, cause: unknown): Error {
  const problem = `cannot be read: ${position} (${label}) is corrupt`;
  return unusable(name, problem, 'copy or export it again, whole', cause);
}

/** At least one. Throws TlsConfigurationError. */
export function certificatesIn(blocks: readonly PemBlock[], { name }: Source): LoadedCertificate[] {
  return select(blocks, CERTIFICATE, 'certificate', name).map((block) => {
    try {
      return { certificate: new X509Certificate(block.text), block };
    } catch (error) {
      throw corrupt(name, block, error);
    }
  });
}

/** At least one, decrypted. Throws TlsConfigurationError. */
export function privateKeysIn(blocks: readonly PemBlock[], source: Source): KeyObject[] {
  return select(blocks, PRIVATE_KEY, 'private key', source.name).map((block) => {
    try {
      // Without any passphrase OpenSSL may prompt on the terminal.
      return createPrivateKey({ key: block.text, passphrase: source.passphrase ?? '' });
    } catch (error) {
      if (!/ ENCRYPTED |4,ENCRYPTED/.test(block.text)) throw corrupt(source.name, block, error);
      if ((error as { code?: unknown }).code !== 'ERR_OSSL_EVP_UNSUPPORTED') {
        throw passphraseError(source, 'an encrypted key');
      }
      throw unusable(
        source.name,
        'is encrypted with an obsolete cipher',
        'convert it with `openssl pkey -provider legacy -provider default -aes256 -in FILE`',
        error,
      );
    }
  });
}

/** At least one. Throws TlsConfigurationError. */
export function revocationListsIn(blocks: readonly PemBlock[], { name }: Source): RevocationList[] {
  return select(blocks, REVOCATION_LIST, 'revocation list', name).map((block) => {
    try {
      // OpenSSL checks the structure, on which RevocationList relies.
      createSecureContext({ ca: [], crl: block.text });
    } catch (error) {
      throw corrupt(name, block, error);
    }
    return new RevocationList(block.text);
  });
}
