import { loopSize } from '../common/loop-size.js';
import { type ErrorRecord, isStoreError, StoreError, toErrorRecord } from '../model/errors.js';
import type { Database } from './database.js';
import type { Command, CommandContext } from './definition.js';
import { noteLevel } from './format.js';
import { numberKey } from './keys.js';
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

/** The last entry whose changes the database has. */
export const APPLIED = table<{ term: number; index: number }>('_applied');
/** The results of recent commands, by period and request id. They make retries idempotent. */
export const RESULTS = table<CommandResult>('_outcome');
export const PERIOD = table<{ number: number; startedMs: number }>('_period', { isCached: true });
/** A result is found in its own period and the next. */
const PERIOD_MS = loopSize(10 * 60_000, 10_000);

export type AnyCommand = Command<unknown, unknown, unknown>;

/**
 * Applies a command once, with its result and its log position in the same transaction. Throws or
 * rejects only if this member cannot go on.
 */
export function execute(
  database: Database,
  command: AnyCommand,
  logged: LoggedCommand,
  position: { readonly term: number; readonly index: number },
): CommandResult | Promise<CommandResult> {
  const { args, timeMs, prepared, version: level } = logged;
  const context: CommandContext<unknown> = { timeMs, level, index: position.index, prepared };
  const record = (tx: Transaction, reply: CommandResult): CommandResult => {
    noteLevel(tx, level);
    tx.put(RESULTS, numberKey(advancePeriod(tx, timeMs)) + logged.requestId, reply);
    tx.put(APPLIED, '', position);
    return reply;
  };
  const refuse = (error: unknown): CommandResult | Promise<CommandResult> => {
    if (!isStoreError(error) || error instanceof DatabaseError) throw error;
    return database.write((tx) =>
      andThen(command.onRefusal?.(tx, args, context), () =>
        record(tx, { error: toErrorRecord(error) }),
      ),
    );
  };

  try {
    const reply = database.write((tx) => {
      const earlier = storedResultOf(tx, logged.requestId);
      if (earlier !== undefined) return record(tx, earlier);
      return andThen(command.apply(tx, args, context), (result) => record(tx, { result }));
    });
    return reply instanceof Promise ? reply.catch(refuse) : reply;
  } catch (error) {
    return refuse(error);
  }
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

function storedResultOf(reader: Reader, requestId: string): CommandResult | undefined {
  const period = reader.get(PERIOD, '')?.number;
  if (period === undefined) return undefined;
  return (
    reader.get(RESULTS, numberKey(period) + requestId) ??
    reader.get(RESULTS, numberKey(period - 1) + requestId)
  );
}

/** A jump of the clock, in either direction, ends one period and no more. */
function advancePeriod(tx: Transaction, timeMs: number): number {
  const period = tx.get(PERIOD, '');
  if (period !== undefined && Math.abs(timeMs - period.startedMs) < PERIOD_MS) return period.number;
  const number = (period?.number ?? 0) + 1;
  tx.put(PERIOD, '', { number, startedMs: timeMs });
  return number;
}

/** Stays synchronous unless `value` is a promise. */
function andThen<A, B>(value: A | Promise<A>, next: (value: A) => B): B | Promise<B> {
  return value instanceof Promise ? value.then(next) : next(value);
}
