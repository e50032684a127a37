import { KontikiError } from '#src/common/errors.js';

/**
 * A value is not what a chaos run wrote.
 *
 * What to do: keep the directories: something was lost or damaged.
 */
export class InvalidRecordError extends KontikiError {
  readonly code = 'KONTIKI_TESTING_INVALID_RECORD';
}
