import { KontikiError } from '../../common/errors.js';

/**
 * The bytes are not a valid protocol message. They were rejected, and nothing was changed.
 *
 * What to do: identify the sender.
 */
export class MalformedMessageError extends KontikiError {
  readonly code = 'KONTIKI_MALFORMED_MESSAGE';
}
