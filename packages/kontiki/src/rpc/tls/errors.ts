import { KontikiError } from '../../common/errors.js';

/**
 * A key, certificate, list of trusted CAs or revocation list is missing or cannot be used. The
 * message names the option, the cause and the next step.
 *
 * What to do: correct the option or file that the message names. After a failed renewal the old
 * certificates stay in use.
 */
export class TlsConfigurationError extends KontikiError {
  readonly code = 'KONTIKI_TLS_CONFIGURATION';
}

/** `source` is the option and its file; `problem` continues the sentence that it begins. */
export function unusable(
  source: string,
  problem: string,
  nextStep: string,
  cause?: unknown,
): TlsConfigurationError {
  const options = cause === undefined ? {} : { cause };
  return new TlsConfigurationError(`${source} ${problem}; ${nextStep}`, options);
}
