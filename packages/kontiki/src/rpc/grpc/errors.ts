import { KontikiError } from '../../common/errors.js';

export { TlsConfigurationError } from '../tls/errors.js';

/**
 * A connection could not be made, or was lost; the message names the step. Usually the cause of
 * another error.
 *
 * What to do: check address, network and TLS.
 */
export class ConnectionError extends KontikiError {
  readonly code = 'KONTIKI_CONNECTION';
}
