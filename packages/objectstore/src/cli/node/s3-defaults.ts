import type { Logger } from 'kontiki';
import { badArgument } from 'kontiki/cli';
import type { Means } from 'kontiki/internal';
import { affordableThreads } from '../../node/gateway/machine-threads.js';
import { DEFAULT_S3_SETTINGS, type S3Settings } from '../../s3/settings.js';

/** Half of it is enough for the files that the databases and the datanode keep open. */
const LEAST_OPEN_FILES = 2048;

/** The given settings of S3, and the defaults that follow from the machine. */
export function s3SettingsFor(
  given: Partial<S3Settings>,
  means: Means & { readonly openFiles: number | undefined },
  logger: Logger,
): Partial<S3Settings> {
  const { threads, minThreads = 0 } = given;
  if (threads !== undefined && threads >= 0 && threads < minThreads) {
    const what = `s3.minThreads is ${minThreads}, and s3.threads allows at most ${threads}`;
    throw badArgument(`${what}: raise the one, or lower the other`);
  }
  const { openFiles = Number.POSITIVE_INFINITY } = means;
  if (openFiles < LEAST_OPEN_FILES) {
    const what = `this process may open only ${openFiles} files, and the node stops if it runs out`;
    logger.log('warn', `${what}. Raise \`ulimit -n\` to ${LEAST_OPEN_FILES} or more`);
  }
  // Idle connections must not take the descriptors that a database needs for its next file.
  const maxConnections = Math.min(DEFAULT_S3_SETTINGS.maxConnections, Math.floor(openFiles / 2));
  return { threads: affordableThreads(means), maxConnections, ...given };
}
