import type { KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { messageOf } from '../../common/errors.js';
import type { TlsOptions, TlsSourceNames } from '../transport.js';
import { isIssuedBy } from './chain.js';
import {
  certificatesIn,
  type LoadedCertificate,
  privateKeysIn,
  revocationListsIn,
} from './contents.js';
import { unusable } from './errors.js';
import { blocksOf } from './formats.js';
import type { RevocationList } from './revocation-list.js';
import type { Source } from './source.js';

/** A server accepts connections, and a client makes them. */
export type TlsEnd = 'server' | 'client';

/** TLS options as clean PEM text, with the key decrypted. They can be posted to a thread. */
export interface PemOptions extends TlsOptions {
  readonly trustCertificates?: string;
  readonly certificateChain?: string;
  readonly privateKey?: string;
  readonly revocationLists?: string;
  readonly sourceNames: Required<TlsSourceNames>;
}

/** TLS options, parsed. */
export interface TlsMaterial {
  readonly options: PemOptions;
  readonly trusted: readonly LoadedCertificate[];
  /** Our own certificate, then its issuers. Empty for a client that presents none. */
  readonly chain: readonly X509Certificate[];
  readonly revocationLists: readonly RevocationList[];
}

type Part = 'trustCertificates' | 'certificateChain' | 'privateKey' | 'revocationLists';

/** Each channel loads the options that it is given; those that were loaded before cost nothing. */
const loaded = new WeakMap<TlsOptions, TlsMaterial>();

/**
 * Parses TLS options in any supported format, and checks that they are complete and that the key
 * belongs to the certificate. The result does not depend on the time, so options that loaded once
 * load again in any thread; `checkTls` covers the rest. Messages call an option `<path>.<field>`
 * unless it has a source name. Throws TlsConfigurationError.
 */
export function loadTls(tls: TlsOptions, end: TlsEnd, path = 'tls'): TlsMaterial {
  const names = sourceNamesOf(tls, path);
  requireParts(tls, end, names);
  const known = loaded.get(tls);
  if (known !== undefined) return known;
  const sourceOf = (part: Part): Source | undefined => {
    const content = tls[part];
    if (content === undefined) return undefined;
    const isTrust = part === 'trustCertificates';
    const passphrase = (isTrust ? tls.trustPassphrase : undefined) ?? tls.passphrase;
    const passphraseName = isTrust ? names.trustPassphrase : names.passphrase;
    if (passphrase !== undefined && typeof passphrase !== 'string') {
      throw unusable(passphraseName, 'is not a string', 'give it as text');
    }
    return { name: names[part], content, passphrase, passphraseName };
  };
  const [trust, lists] = [sourceOf('trustCertificates'), sourceOf('revocationLists')];
  const trusted = trust === undefined ? [] : rootsFirst(certificatesIn(blocksOf(trust), trust));
  const revocationLists = lists === undefined ? [] : revocationListsIn(blocksOf(lists), lists);
  const [certificate, key] = [sourceOf('certificateChain'), sourceOf('privateKey')];
  const own =
    certificate === undefined || key === undefined || (end === 'client' && !tls.mutual)
      ? undefined
      : loadIdentity(certificate, key);
  const options: PemOptions = Object.freeze({
    mutual: tls.mutual,
    sourceNames: names,
    ...(trust && { trustCertificates: trusted.map(({ block }) => block.text).join('') }),
    ...(lists && { revocationLists: revocationLists.map(({ pem }) => pem).join('') }),
    ...(own && { certificateChain: own.cert, privateKey: own.key }),
  });
  const material = { options, trusted, chain: own?.chain ?? [], revocationLists };
  loaded.set(options, material);
  return material;
}

function sourceNamesOf({ sourceNames }: TlsOptions, path: string): Required<TlsSourceNames> {
  return {
    trustCertificates: `${path}.trustCertificates`,
    certificateChain: `${path}.certificateChain`,
    privateKey: `${path}.privateKey`,
    revocationLists: `${path}.revocationLists`,
    passphrase: `${path}.passphrase`,
    trustPassphrase: `${path}.trustPassphrase`,
    ...sourceNames,
  };
}

function requireParts(tls: TlsOptions, end: TlsEnd, names: Required<TlsSourceNames>): void {
  const who = tls.mutual ? 'mutual TLS' : `a TLS ${end}`;
  const need = (part: Part, what: string) => {
    if (tls[part] === undefined) throw unusable(names[part], 'is missing', `${who} needs ${what}`);
  };
  if (end === 'server' || tls.mutual) {
    need('certificateChain', 'a certificate and its private key');
    need('privateKey', 'a certificate and its private key');
  }
  // The system's CAs are never trusted.
  if (end === 'client' || tls.mutual) need('trustCertificates', 'the CA of the other end');
}

/** OpenSSL follows the first CA that fits, and fails if that is a cross-signed copy of a root. */
function rootsFirst(trusted: readonly LoadedCertificate[]): LoadedCertificate[] {
  const rank = ({ certificate }: LoadedCertificate) =>
    certificate.subject === certificate.issuer ? 0 : 1;
  return trusted.toSorted((a, b) => rank(a) - rank(b));
}

function loadIdentity(certificateSource: Source, keySource: Source) {
  const blocks = blocksOf(certificateSource);
  const certificates = certificatesIn(blocks, certificateSource).map((one) => one.certificate);
  // A keystore is given as both, and is slow to decrypt.
  const isSame = Buffer.from(certificateSource.content).equals(bytesOf(keySource));
  const keys = privateKeysIn(isSame ? blocks : blocksOf(keySource), keySource);
  const pairs = keys.flatMap((key): [X509Certificate, KeyObject][] => {
    const leaf = certificates.find((certificate) => certificate.checkPrivateKey(key));
    return leaf === undefined ? [] : [[leaf, key]];
  });
  const [pair] = pairs;
  if (pair === undefined) {
    throw unusable(
      keySource.name,
      `is not the key of any certificate in ${certificateSource.name}`,
      'give the key for which the certificate was issued',
    );
  }
  const [leaf, privateKey] = pair;
  if (pairs.some(([other]) => other !== leaf)) {
    const problem = `holds ${pairs.length} keys with their certificates`;
    throw unusable(keySource.name, problem, 'export the one to use into a file of its own');
  }
  const chain = orderedChain(leaf, certificates);
  const cert = chain.map(String).join('');
  const key = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  try {
    createSecureContext({ ca: [], cert, key });
  } catch (error) {
    const problem = `is refused by OpenSSL (${messageOf(error)})`;
    const nextStep = 'issue a certificate with SHA-256 and a P-256 or 2048-bit RSA key';
    throw unusable(certificateSource.name, problem, nextStep, error);
  }
  return { chain, cert, key };
}

/** Empty for content of a wrong type, which `blocksOf` reports. */
function bytesOf({ content }: Source): Buffer {
  return typeof content === 'string' || ArrayBuffer.isView(content)
    ? Buffer.from(content)
    : Buffer.alloc(0);
}

/** The leaf, then each issuer in turn, then whatever else was given. */
function orderedChain(leaf: X509Certificate, all: readonly X509Certificate[]): X509Certificate[] {
  const chain = new Set([leaf]);
  // Of a CA that was renewed with the same key, the newer certificate.
  const newestFirst = all.toSorted((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
  for (const certificate of chain) {
    const issuer = newestFirst.find((one) => !chain.has(one) && isIssuedBy(certificate, one));
    if (issuer !== undefined) chain.add(issuer);
  }
  return [...new Set([...chain, ...all])];
}
