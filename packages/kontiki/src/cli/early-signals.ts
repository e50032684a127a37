import { constants } from 'node:os';

/**
 * A server reloads its configuration on SIGHUP. Until that handler is installed, ignore the signal:
 * it would end the process, which is about to read its configuration anyway.
 */
if (process.argv[2] === 'server') process.on('SIGHUP', () => undefined);

/**
 * PID 1 in a container ignores signals that have no handler, so neither Ctrl-C nor a stop during
 * loading would end it.
 */
if (process.pid === 1) {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const) {
    process.on(signal, () => {
      const isAlone = process.listenerCount(signal) === 1;
      if (isAlone) process.exit(128 + constants.signals[signal]);
    });
  }
}
