import { statSync } from 'node:fs';
import { messageOf } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import type { TlsSlots } from '../server/index.js';
import { lineOf } from './cli-error.js';
import type { CommonOptions } from './options.js';
import { TLS_FILE_OPTIONS, tlsOf } from './tls-files.js';

const CHECK_MS = 5_000;

/** What tells a replaced file from the one before; a link counts as what it points to. */
function stampOf(path: string): string {
  try {
    const { ino, size, mtimeMs } = statSync(path);
    return `${ino} ${size} ${mtimeMs}`;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * Reloads the TLS files of a server when they change, and on SIGHUP. Files are replaced one at a
 * time, so they are read only when two checks in a row find them the same. Unusable files are
 * logged and tried again, and the server keeps the old material. Returns a function that stops it.
 */
export function renewCertificates(
  server: { updateTls(tls: TlsSlots): void },
  options: CommonOptions,
  logger: Logger,
  checkMs = CHECK_MS,
): () => void {
  const paths = TLS_FILE_OPTIONS.flatMap(([key]) => options[key] ?? []);
  if (paths.length === 0) return () => undefined;
  const look = () => paths.map(stampOf).join();
  let taken = look();
  let seen = taken;
  let failure: string | undefined;
  const take = () => {
    const found = look();
    try {
      const tls = tlsOf(options);
      if (tls !== undefined) server.updateTls({ default: tls });
      taken = found;
      failure = undefined;
      logger.log('info', 'new connections use the certificates that are there now');
    } catch (error) {
      const reason = lineOf(error);
      if (reason !== failure) {
        logger.log('error', `the certificates stay as they were: ${reason}`);
      }
      failure = reason;
    }
  };
  const takeAtSignal = () => {
    failure = undefined;
    take();
  };
  const timer = setInterval(() => {
    const now = look();
    if (now === seen && now !== taken) take();
    seen = now;
  }, checkMs);
  timer.unref();
  process.on('SIGHUP', takeAtSignal);
  return () => {
    clearInterval(timer);
    process.off('SIGHUP', takeAtSignal);
  };
}
