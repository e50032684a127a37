/** Gives loaded TLS material to `node:tls`. */
import { constants } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { InvalidArgumentError } from '../../common/errors.js';
import type { TlsOptions } from '../transport.js';
import { TlsConfigurationError } from './errors.js';
import { loadTls, type TlsMaterial } from './material.js';

/** For `createServer` and `setSecureContext`. */
export function serverContextOptions(material: TlsMaterial): SecureContextOptions {
  const { certificateChain: cert, privateKey: key, mutual } = material.options;
  return {
    ...trustOptions(material),
    cert,
    key,
    // A resumed session skips verification, though the certificate may be expired or revoked.
    ...(mutual ? { secureOptions: constants.SSL_OP_NO_TICKET } : {}),
  };
}

/** What a client connects with; one serves any number of connections. */
export interface ClientTlsContext {
  readonly material: TlsMaterial;
  readonly secureContext: SecureContext;
}

/** Throws TlsConfigurationError for unusable options. */
export function clientTlsContext(tls: TlsOptions): ClientTlsContext {
  const material = loadTls(tls, 'client');
  const { certificateChain: cert, privateKey: key, mutual } = material.options;
  const own = mutual ? { cert, key } : {};
  return { material, secureContext: createSecureContext({ ...trustOptions(material), ...own }) };
}

function trustOptions({ options, revocationLists }: TlsMaterial): SecureContextOptions {
  return {
    minVersion: 'TLSv1.2',
    ca: options.trustCertificates,
    // Node reads only the first list of a text.
    ...(revocationLists.length === 0 ? {} : { crl: revocationLists.map(({ pem }) => pem) }),
  };
}

/**
 * Loads new material for a server that was created with `before`. Throws InvalidArgumentError for a
 * server without TLS, and TlsConfigurationError for unusable material.
 */
export function loadRenewedServerTls(
  tls: TlsOptions,
  before: TlsOptions | undefined,
  path?: string,
): TlsMaterial {
  if (before === undefined) throw new InvalidArgumentError('the server was made without TLS');
  if (tls.mutual !== before.mutual) {
    const now = before.mutual ? 'needs' : 'asks for no';
    throw new TlsConfigurationError(
      `the server ${now} certificates of clients, and keeps to that; restart it to change this`,
    );
  }
  return loadTls(tls, 'server', path);
}
