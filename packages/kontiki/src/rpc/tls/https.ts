/** The certificate of an HTTPS server, whose faults Node.js would leave to each handshake. */
import { checkTls } from './check.js';
import type { TlsConfigurationError } from './errors.js';
import { loadTls } from './material.js';

export interface HttpsIdentity {
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
  readonly passphrase?: string | undefined;
}

export interface LoadedHttpsIdentity {
  /** Clean PEM, with the certificate of the key first. */
  readonly pem: { readonly cert: string; readonly key: string };
  /** Why clients would refuse it now, such as its expiry. */
  readonly problem: TlsConfigurationError | undefined;
}

/** Throws TlsConfigurationError unless both parts can be read and belong together. */
export function loadHttpsIdentity({ cert, key, passphrase }: HttpsIdentity): LoadedHttpsIdentity {
  const sourceNames = {
    certificateChain: 'the HTTPS certificate',
    privateKey: 'the HTTPS key',
    passphrase: 'an option, or decrypt it',
  };
  const parts = { certificateChain: cert, privateKey: key, ...(passphrase && { passphrase }) };
  const material = loadTls({ ...parts, mutual: false, sourceNames }, 'server');
  const { certificateChain = '', privateKey = '' } = material.options;
  const [problem] = checkTls(material, { accepts: true, connects: false }).errors;
  return { pem: { cert: certificateChain, key: privateKey }, problem };
}
