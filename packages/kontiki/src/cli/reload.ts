import { toError } from '../common/errors.js';
import type { LogLevel } from '../common/logger.js';
import type { MergedSettings } from '../config/file/merge.js';
import { locationText } from '../config/file/setting.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { type ChangeResult, changeText, type Reconfigurable } from '../config/reconfiguration.js';
import type { LevelledLogger } from '../runtime/node-logger.js';
import { type RaftServer, ReconfigurationTask } from '../server/index.js';
import { lineOf } from './cli-error.js';

const LEVEL_KEY = 'kontiki.log.level';

/** The log level from the configuration if it is set there, otherwise from the command line. */
export function levelOf(properties: RaftProperties, otherwise: LogLevel): LogLevel {
  return properties.getRaw(LEVEL_KEY) === undefined
    ? otherwise
    : properties.get('kontiki.log.level');
}

/** The settings that a running server process can change: the server's, and the log level. */
class ProcessReconfiguration implements Reconfigurable {
  readonly properties: RaftProperties;
  readonly #server: RaftServer;
  readonly #logger: LevelledLogger;
  readonly #firstLevel: LogLevel;

  constructor(server: RaftServer, logger: LevelledLogger, firstLevel: LogLevel) {
    this.properties = server.properties;
    this.#server = server;
    this.#logger = logger;
    this.#firstLevel = firstLevel;
  }

  isPropertyReconfigurable(name: string): boolean {
    return name === LEVEL_KEY || this.#server.reconfiguration.isPropertyReconfigurable(name);
  }

  reconfigureProperty(name: string, newValue: string | undefined): string | undefined {
    if (name !== LEVEL_KEY) {
      return this.#server.reconfiguration.reconfigureProperty(name, newValue);
    }
    const next = this.properties.copy();
    if (newValue === undefined) next.unset(name);
    else next.setRaw(name, newValue);
    this.#logger.level = levelOf(next, this.#firstLevel);
    return newValue;
  }
}

function summaryOf(results: readonly ChangeResult[]): string {
  const refused = results.filter(({ error }) => error !== undefined).length;
  const text = `read the configuration: ${results.length - refused} of ${results.length} changes`;
  return refused === 0 ? `${text} applied` : `${text} applied; correct the others, or restart`;
}

/**
 * Reloads the configuration on SIGHUP and applies the reconfigurable settings. Each change is
 * logged, as a warning if it needs a restart. Returns a function that removes the handler.
 */
export function reloadOnHangup(
  server: RaftServer,
  logger: LevelledLogger,
  firstLevel: LogLevel,
  first: MergedSettings,
  load: (previous: MergedSettings) => MergedSettings,
): () => void {
  const target = new ProcessReconfiguration(server, logger, firstLevel);
  let loaded = first;
  const task = new ReconfigurationTask(target, () => {
    loaded = load(loaded);
    return loaded.properties;
  });
  const onSignal = async (): Promise<void> => {
    // Each signal causes one more reload, after the previous one.
    await task.settled();
    task.start();
    const { results, error } = await task.settled();
    if (error !== undefined) logger.log('error', `reload failed: ${lineOf(error)}`);
    for (const result of results) {
      const setting = loaded.settings.get(result.change.name);
      const where = setting === undefined ? '' : `${locationText(setting)}: `;
      if (result.error === undefined) logger.log('info', `changed ${changeText(result.change)}`);
      else logger.log('warn', `${where}${lineOf(result.error)}`);
    }
    if (error === undefined) logger.log('info', summaryOf(results));
  };
  let last = Promise.resolve();
  const queue = () => {
    last = last.then(onSignal).catch((error: unknown) => {
      logger.log('error', `reload failed: ${lineOf(toError(error))}`);
    });
  };
  process.on('SIGHUP', queue);
  return () => process.off('SIGHUP', queue);
}
