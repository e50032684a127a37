import { KontikiError } from '../../common/errors.js';

/**
 * Bytes that are no message of the protocol. They are refused; nothing was
 * changed.
 *
 * What to do: find out who sent them.
 */
export class MalformedMessageError extends KontikiError {
  readonly code = 'KONTIKI_MALFORMED_MESSAGE';
}
