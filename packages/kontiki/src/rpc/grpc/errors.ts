import { KontikiError } from '../../common/errors.js';

/**
 * A key, certificate or list of trusted certificates is missing or unreadable.
 *
 * What to do: correct the TLS options.
 */
export class TlsConfigurationError extends KontikiError {
  readonly code = 'KONTIKI_TLS_CONFIGURATION';
}

/**
 * A connection could not be made, or was lost; the message names the step. Usually the cause of
 * another error.
 *
 * What to do: check address, network and TLS.
 */
export class ConnectionError extends KontikiError {
  readonly code = 'KONTIKI_CONNECTION';
}
