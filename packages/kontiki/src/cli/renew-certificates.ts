import { statSync } from 'node:fs';
import { messageOf } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import type { TlsSlots } from '../server/index.js';
import { lineOf } from './cli-error.js';
import { TLS_FILE_OPTIONS, type TlsFiles, tlsOf } from './tls-files.js';

const CHECK_MS = 5_000;

/** A fingerprint that changes when the file is replaced. Follows symbolic links. */
function stampOf(path: string): string {
  try {
    const { ino, size, mtimeMs } = statSync(path);
    return `${ino} ${size} ${mtimeMs}`;
  } catch (error) {
    return messageOf(error);
  }
}

/** Reloads the TLS files of a server; see `watchCertificates`. */
export function renewCertificates(
  server: { updateTls(tls: TlsSlots): void },
  options: TlsFiles,
  logger: Logger,
  checkMs = CHECK_MS,
): () => void {
  const paths = TLS_FILE_OPTIONS.flatMap(([key]) => options[key] ?? []);
  const load = (): void => {
    const tls = tlsOf(options);
    if (tls !== undefined) server.updateTls({ default: tls });
  };
  return watchCertificates(paths, load, logger, checkMs);
}

/**
 * Calls `load` when the files change, and on SIGHUP. Files are replaced one at a time, so they are
 * read only when two checks in a row find them the same. If `load` throws, that is logged and it is
 * tried again. Returns a function that stops the watch.
 */
export function watchCertificates(
  paths: readonly string[],
  load: () => void,
  logger: Logger,
  checkMs = CHECK_MS,
): () => void {
  if (paths.length === 0) return () => undefined;
  const stamps = () => paths.map(stampOf).join();
  let loaded = stamps();
  let seen = loaded;
  let failure: string | undefined;
  const reload = () => {
    const found = stamps();
    try {
      load();
      loaded = found;
      failure = undefined;
      logger.log('info', 'reloaded the certificates; new connections use them');
    } catch (error) {
      const reason = lineOf(error);
      if (reason !== failure) {
        logger.log('error', `keeping the previous certificates: ${reason}`);
      }
      failure = reason;
    }
  };
  const reloadOnSignal = () => {
    failure = undefined;
    reload();
  };
  const timer = setInterval(() => {
    const now = stamps();
    if (now === seen && now !== loaded) reload();
    seen = now;
  }, checkMs);
  timer.unref();
  process.on('SIGHUP', reloadOnSignal);
  return () => {
    clearInterval(timer);
    process.off('SIGHUP', reloadOnSignal);
  };
}
