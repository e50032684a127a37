import { printableMessage } from './printable.js';

/** Severity of a log line, lowest first. */
export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/**
 * Where the library writes its log lines. Users hand in their own (pino, winston and console
 * adapters are one-liners). `fields` hold structured context; an `error` field holds an Error.
 */
export interface Logger {
  isEnabled(level: LogLevel): boolean;
  log(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** Drops everything. */
export const NULL_LOGGER: Logger = {
  isEnabled: () => false,
  log: () => undefined,
};

/** Logs by `logger`. What that throws is lost: nothing fails for being logged. */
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
        // there is nobody to tell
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
