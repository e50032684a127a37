import { createWriteStream, openSync } from 'node:fs';
import type { Writable } from 'node:stream';
import type { Logger } from 'kontiki';
import { CliError, ExitCode, lineOf } from 'kontiki/cli';

/** Beyond this backlog, lines are dropped: a stalled log must not stop the store. */
const MAX_BUFFERED_BYTES = 8 * 1024 * 1024;

export interface AccessLog {
  write(line: string): void;
  close(): Promise<void>;
}

/** Appends to a file, or to standard output for `-`. SIGHUP reopens the file, for rotation. */
export function openAccessLog(path: string, logger: Logger): AccessLog {
  const open = (): Writable => {
    if (path === '-') return process.stdout;
    try {
      return createWriteStream(path, { fd: openSync(path, 'a', 0o640) }).on('error', (error) =>
        logger.log('error', `the access log stops until SIGHUP: ${error.message}`),
      );
    } catch (cause) {
      throw new CliError(`cannot open --access-log: ${lineOf(cause)}`, ExitCode.FAILURE, { cause });
    }
  };
  const end = (stream: Writable): Promise<void> =>
    new Promise((done) => (stream === process.stdout ? done() : stream.end(() => done())));
  let stream = open();
  let dropped = 0;
  const reopen = (): void => {
    try {
      const previous = stream;
      stream = open();
      void end(previous);
    } catch (error) {
      logger.log('error', lineOf(error));
    }
  };
  process.on('SIGHUP', reopen);
  return {
    write(line) {
      if (stream.destroyed || stream.writableLength > MAX_BUFFERED_BYTES) {
        dropped++;
        return;
      }
      if (dropped > 0) logger.log('warn', `the access log lacks ${dropped} lines`);
      dropped = 0;
      stream.write(`${line}\n`);
    },
    close() {
      process.off('SIGHUP', reopen);
      return end(stream);
    },
  };
}
