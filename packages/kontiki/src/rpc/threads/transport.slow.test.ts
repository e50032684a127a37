import { after } from 'node:test';
import { createCertificateAuthority } from '../../runtime/certificates.js';
import { describeTransport } from '../conformance/transport-suite.test-support.js';
import { ThreadedTransport } from './transport.js';

const ca = createCertificateAuthority('conformance');
const issued = ca.issue({ commonName: 'n0', ipAddresses: ['127.0.0.1'] });
const tls = {
  trustCertificates: ca.certificatePem,
  certificateChain: issued.certificatePem,
  privateKey: issued.keyPem,
  mutual: true,
};

const plain = new ThreadedTransport({ clientThreads: 1, serverThreads: 1 });
const secure = new ThreadedTransport({ clientThreads: 2, serverThreads: 2 });
after(() => Promise.all([plain.close(), secure.close()]));

describeTransport({ name: 'threads, plain text', transport: plain, host: '127.0.0.1' });
describeTransport({
  name: 'threads, mutual TLS',
  transport: secure,
  host: '127.0.0.1',
  serverTls: tls,
  clientTls: tls,
});
