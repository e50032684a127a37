import { messageOf, toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { OpenedDivision } from './division-open.js';

/** What closing needs besides the opened storage. */
export interface DivisionCloseOptions {
  readonly logger: Logger;
  /** The division closes after a failure, so an error from its log is expected. */
  readonly wasFailed: boolean;
  /** Ends all work. Returns undefined when the division never ran. */
  stop(): Promise<void> | undefined;
  closeStateMachine(): Promise<void> | void;
}

/**
 * Closes what `openDivision` opened. A failed step is logged and does not stop the rest (spec:
 * consensus 1.4).
 */
export async function closeDivision(
  opened: Pick<OpenedDivision, 'dataStreams' | 'log' | 'storage'>,
  { logger, wasFailed, stop, closeStateMachine }: DivisionCloseOptions,
): Promise<void> {
  const step = async (what: string, action: () => Promise<void> | void, expected = false) => {
    try {
      await action();
    } catch (error) {
      const level = expected ? 'debug' : 'error';
      logger.log(level, `failed to ${what}: ${messageOf(error)}`, { error: toError(error) });
    }
  };
  if (opened.dataStreams !== undefined) await opened.dataStreams.close();
  await step('stop', stop);
  await step('close the state machine', closeStateMachine);
  await step('close the log', () => opened.log.close(), wasFailed);
  await step('unlock the storage', () => opened.storage.close());
  logger.log('info', 'closed');
}
