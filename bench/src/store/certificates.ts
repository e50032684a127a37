import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createCertificateAuthority } from 'kontiki/testing';

export interface Certificates {
  /** The PEM text of the CA. */
  readonly ca: string;
  /** The PEM files of the CA, of a certificate for loopback, and of its key. */
  readonly files: readonly [ca: string, certificate: string, key: string];
}

/** The files have the names that MinIO looks for. */
export function writeCertificates(directory: string): Certificates {
  const ca = createCertificateAuthority('kontiki bench');
  const own = ca.issue({ commonName: 'node', dnsNames: ['localhost'], ipAddresses: ['127.0.0.1'] });
  mkdirSync(directory, { recursive: true });
  const write = (name: string, pem: string): string => {
    const path = join(directory, name);
    writeFileSync(path, pem, { mode: 0o600 });
    return path;
  };
  return {
    ca: ca.certificatePem,
    files: [
      write('ca.crt', ca.certificatePem),
      write('public.crt', own.certificatePem),
      write('private.key', own.keyPem),
    ],
  };
}
