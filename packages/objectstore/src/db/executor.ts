import { loopSize } from '../common/loop-size.js';
import { type ErrorRecord, isStoreError, StoreError, toErrorRecord } from '../model/errors.js';
import type { Database, WriteOptions } from './database.js';
import type { Command, CommandContext } from './definition.js';
import { noteLevel } from './format.js';
import { numberKey } from './keys.js';
import { APPLIED, PERIOD } from './positions.js';
import { DatabaseError } from './records.js';
import { type Reader, type Transaction, table } from './types.js';

/** The content of a log entry, as JSON. */
export interface LoggedCommand {
  /** The level of the rules to apply it by. */
  readonly version: number;
  readonly requestId: string;
  readonly timeMs: number;
  readonly method: string;
  readonly args: unknown;
  readonly prepared?: unknown;
}

export type CommandResult = { readonly result: unknown } | { readonly error: ErrorRecord };

/** The results of recent commands, by period and request id. They make retries idempotent. */
export const RESULTS = table<CommandResult>('_outcome');
/** A result is found in its own period and the next. */
const PERIOD_MS = loopSize(10 * 60_000, 10_000);
const FROM_LOG: WriteOptions = { isRepeatable: true };

export type AnyCommand = Command<unknown, unknown, unknown>;

/**
 * Applies a command once, with its result and its log position in the same transaction. It
 * rejects only if this member cannot go on.
 */
export async function execute(
  database: Database,
  command: AnyCommand,
  logged: LoggedCommand,
  position: { readonly term: number; readonly index: number },
): Promise<CommandResult> {
  const { args, timeMs, prepared, version: level } = logged;
  const context: CommandContext<unknown> = { timeMs, level, index: position.index, prepared };
  const record = (tx: Transaction, reply: CommandResult): CommandResult => {
    noteLevel(tx, level);
    tx.put(RESULTS, numberKey(advancePeriod(tx, timeMs)) + logged.requestId, reply);
    tx.put(APPLIED, '', position);
    return reply;
  };
  try {
    return await database.write(async (tx) => {
      const earlier = await storedResultOf(tx, logged.requestId);
      return record(tx, earlier ?? { result: await command.apply(tx, args, context) });
    }, FROM_LOG);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return await database.write(async (tx) => {
      await command.onRefusal?.(tx, args, context);
      return record(tx, { error: toErrorRecord(error) });
    }, FROM_LOG);
  }
}

/** Whether an error is the result of a command. Any other error stops this member. */
export function isRefusal(error: unknown): error is StoreError {
  return isStoreError(error) && !(error instanceof DatabaseError);
}

/**
 * Loads rows that a command will read, side by side with those of other commands. No result
 * depends on it. It never rejects: the command itself meets each refusal and failure again.
 */
export function prefetch(
  database: Database,
  command: AnyCommand,
  { requestId, args }: Pick<LoggedCommand, 'requestId' | 'args'>,
): Promise<unknown> {
  return database.readAhead((reader) => {
    const own = async () => await command.prefetch?.(reader, args);
    return Promise.allSettled([storedResultOf(reader, requestId), own()]);
  });
}

/** The entry of `methods` with this name, which comes from the network or the log. */
export function findMethod<Method>(methods: object, name: string): Method | undefined {
  return Object.hasOwn(methods, name) ? (methods as Record<string, Method>)[name] : undefined;
}

export function unknownMethod(service: string, method: string): StoreError {
  const text = `the ${service} service has no method ${JSON.stringify(method.slice(0, 64))}`;
  const next = 'use the same release on clients and servers';
  return new StoreError('NotSupported', `${text}: ${next}`, { details: { isUnknownMethod: true } });
}

async function storedResultOf(
  reader: Reader,
  requestId: string,
): Promise<CommandResult | undefined> {
  const period = reader.get(PERIOD, '')?.number;
  if (period === undefined) return undefined;
  const loads = [period, period - 1].map((one) => reader.load(RESULTS, numberKey(one) + requestId));
  const [recent, earlier] = await Promise.all(loads);
  return recent ?? earlier;
}

/** A jump of the clock, in either direction, ends one period and no more. */
function advancePeriod(tx: Transaction, timeMs: number): number {
  const period = tx.get(PERIOD, '');
  if (period !== undefined && Math.abs(timeMs - period.startedMs) < PERIOD_MS) return period.number;
  const number = (period?.number ?? 0) + 1;
  tx.put(PERIOD, '', { number, startedMs: timeMs });
  return number;
}
