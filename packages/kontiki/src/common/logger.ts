import { printableMessage } from './printable.js';

/** Severity of a log line, lowest first. */
export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/**
 * Receives the library's log lines. Pass your own; adapters for pino, winston and the console are
 * one-liners. `fields` holds structured context; its `error` field holds an Error.
 */
export interface Logger {
  isEnabled(level: LogLevel): boolean;
  log(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** A logger that discards everything. */
export const NULL_LOGGER: Logger = {
  isEnabled: () => false,
  log: () => undefined,
};

/** Wraps `logger` and ignores its exceptions, so that logging never fails an operation. */
export function guarded(logger: Logger): Logger {
  return {
    isEnabled: (level) => {
      try {
        return logger.isEnabled(level);
      } catch {
        return false;
      }
    },
    log: (level, message, fields) => {
      try {
        logger.log(level, printableMessage(message), fields);
      } catch {
        // A failure of the logger itself cannot be logged.
      }
    },
  };
}

/** A logger that writes `prefix: ` before each message, and does not throw. */
export function withPrefix(logger: Logger, prefix: string): Logger {
  const inner = guarded(logger);
  return {
    isEnabled: (level) => inner.isEnabled(level),
    log: (level, message, fields) => {
      if (inner.isEnabled(level)) inner.log(level, `${prefix}: ${message}`, fields);
    },
  };
}
