import { KontikiError } from '../common/errors.js';

/**
 * A setting, or a combination of settings, is invalid; `key` names the first one.
 *
 * What to do: correct the value; `docs/configuration.md` lists the valid ranges.
 */
export class ConfigurationError extends KontikiError {
  readonly code = 'KONTIKI_CONFIG_INVALID';
  /** The invalid setting; for a combination, the first one that the message names. */
  readonly key: string;

  constructor(key: string, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.key = key;
  }
}

/**
 * A configuration file cannot be read, has an unsupported format, or has a line that is invalid or
 * unsafe to guess at; `file` and `line` say where. Nothing of the file was applied.
 *
 * What to do: correct that line; `docs/configuration-files.md` describes the formats.
 */
export class ConfigurationFileError extends KontikiError {
  readonly code = 'KONTIKI_CONFIG_FILE';
  /** The path as it was given, or the option that gave the setting, such as `-D`. */
  readonly file: string;
  /** 1-based; undefined when the problem is not on a single line. */
  readonly line: number | undefined;

  constructor(
    file: string,
    line: number | undefined,
    reason: string,
    options?: { cause?: unknown },
  ) {
    super(`${file}${line === undefined ? '' : `:${line}`}: ${reason}`, options);
    this.file = file;
    this.line = line;
  }
}
