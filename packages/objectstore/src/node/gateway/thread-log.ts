/** Carries the log of a gateway thread to the logger of the main thread. */
import type { Logger, LogLevel } from 'kontiki';
import type { LogLine } from './protocol.js';

/** Of the fields, only `error` and the plain values arrive. */
export function forwardingLogger(
  levels: readonly LogLevel[],
  send: (line: LogLine) => void,
): Logger {
  return {
    isEnabled: (level) => levels.includes(level),
    log(level, message, given = {}) {
      if (!levels.includes(level)) return;
      const plain = Object.entries(given).filter(([, value]) =>
        ['string', 'number', 'boolean'].includes(typeof value),
      );
      const fields = Object.fromEntries(plain) as LogLine['fields'];
      const { error: thrown } = given;
      const error =
        thrown instanceof Error ? { message: thrown.message, stack: thrown.stack } : undefined;
      send({ level, message, fields, error });
    },
  };
}

export function writeLine(logger: Logger, { level, message, fields, error }: LogLine): void {
  const thrown = error && { error: Object.assign(new Error(error.message), error) };
  logger.log(level, message, { ...fields, ...thrown });
}
