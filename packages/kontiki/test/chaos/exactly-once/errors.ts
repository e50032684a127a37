import { KontikiError } from '#src/common/errors.js';

/**
 * A value differs from what the chaos run wrote.
 *
 * What to do: keep the directories; data was lost or corrupted.
 */
export class InvalidRecordError extends KontikiError {
  readonly code = 'KONTIKI_TESTING_INVALID_RECORD';
}
