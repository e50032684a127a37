import type { TlsOptions } from '../rpc/transport.js';
import { type CertificateUsage, createCertificateAuthority } from '../runtime/certificates.js';

/**
 * Creates a CA and returns a function that issues a named certificate for localhost, for mutual
 * TLS.
 */
export function createTlsIssuer(): (
  commonName: string,
  usages?: readonly CertificateUsage[],
) => TlsOptions {
  const authority = createCertificateAuthority('kontiki test cluster');
  return (commonName, usages = ['server', 'client']) => {
    const issued = authority.issue({
      commonName,
      dnsNames: ['localhost'],
      ipAddresses: ['127.0.0.1'],
      usages,
    });
    return {
      trustCertificates: authority.certificatePem,
      certificateChain: issued.certificatePem,
      privateKey: issued.keyPem,
      mutual: true,
    };
  };
}
