import { createCertificateAuthority } from 'kontiki/testing';
import type { TestStore } from './store.test-support.js';

/** The store's own gateway over HTTP, and one more over HTTPS, whose CA is `ca`. */
export async function bothEndpoints(store: TestStore) {
  const authority = createCertificateAuthority('S3 tests');
  const names = { commonName: 'gateway', dnsNames: ['localhost'], ipAddresses: ['127.0.0.1'] };
  const { certificatePem: cert, keyPem: key } = authority.issue(names);
  const tls = { cert, key };
  const gateway = await (store.isThreaded ? store.gatewayNode(tls) : store.gateway({ tls }));
  return {
    ca: authority.certificatePem,
    urls: { HTTP: `http://127.0.0.1:${store.port}`, HTTPS: `https://127.0.0.1:${gateway.port}` },
    close: gateway.close,
  };
}
