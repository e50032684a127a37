import type { X509Certificate } from 'node:crypto';
import type { LoadedCertificate } from './contents.js';
import type { RevocationList } from './revocation-list.js';

/** One signature on the way from a certificate to a trusted root. A root is its own issuer. */
export interface Link {
  readonly certificate: X509Certificate;
  readonly issuer: X509Certificate;
}

const ANY_USAGE = '2.5.29.37.0';
const USAGES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;
export type Usage = keyof typeof USAGES;

/** Whether the extended key usage of this one certificate permits `usage`. */
export function permits(certificate: X509Certificate, usage: Usage): boolean {
  // Despite its name this is the extended key usage, and it is missing without the extension.
  const usages: readonly string[] | undefined = certificate.keyUsage;
  return usages?.some((one) => one === USAGES[usage] || one === ANY_USAGE) ?? true;
}

export function isValidAt({ validFrom, validTo }: X509Certificate, timeMs: number): boolean {
  return Date.parse(validFrom) <= timeMs && timeMs <= Date.parse(validTo);
}

export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** Whether OpenSSL ends a chain at this trusted certificate. An intermediate CA is not enough. */
export function isRoot({ certificate, block }: LoadedCertificate): boolean {
  if (block.label === 'TRUSTED CERTIFICATE') return true;
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);
}

export function isRevoked(chain: readonly Link[], lists: readonly RevocationList[]): boolean {
  return chain.some((link) => lists.some((list) => list.revokes(link.certificate, link.issuer)));
}

/**
 * The chain from `presented[0]` to a trusted root, with every signature and validity period
 * checked; undefined when there is none.
 *
 * Node does not expose the chain that OpenSSL verified. It links what the peer sent by name alone,
 * so a look-alike can stand in for the real issuer. This function repeats OpenSSL's choice: a
 * trusted issuer comes first, and otherwise the next presented certificate must be the issuer.
 * Where several trusted certificates fit, as with a cross-signed CA, the result has the links of
 * all of them, so that a restriction or revocation of any one applies.
 */
export function verifyChain(
  presented: readonly X509Certificate[],
  trusted: readonly LoadedCertificate[],
  timeMs: number,
): Link[] | undefined {
  const links: Link[] = [];
  const current = trusted.filter(({ certificate }) => isValidAt(certificate, timeMs));
  for (const [index, certificate] of presented.entries()) {
    const rest = linksToRoots(certificate, current, new Set());
    if (rest.length > 0) return [...links, ...rest];
    const issuer = presented[index + 1];
    if (issuer?.ca !== true || !isValidAt(issuer, timeMs)) break;
    if (!isIssuedBy(certificate, issuer)) break;
    links.push({ certificate, issuer });
  }
  return undefined;
}

/** `path` has the trusted certificates below this one: CAs may have signed each other. */
function linksToRoots(
  certificate: X509Certificate,
  trusted: readonly LoadedCertificate[],
  path: ReadonlySet<LoadedCertificate>,
): Link[] {
  const { raw } = certificate;
  if (trusted.some((one) => one.certificate.raw.equals(raw) && isRoot(one))) {
    return [{ certificate, issuer: certificate }];
  }
  return trusted.flatMap((one) => {
    const { certificate: issuer } = one;
    if (path.has(one) || !isIssuedBy(certificate, issuer)) return [];
    const rest = linksToRoots(issuer, trusted, new Set([...path, one]));
    return rest.length === 0 ? [] : [{ certificate, issuer }, ...rest];
  });
}
