import { KontikiError } from '../../common/errors.js';

export { TlsConfigurationError } from '../tls/errors.js';

/**
 * A connection could not be established, or was lost. The message names the step that failed.
 * Usually the cause of another error.
 *
 * What to do: check the address, the network and the TLS settings.
 */
export class ConnectionError extends KontikiError {
  readonly code = 'KONTIKI_CONNECTION';
}
