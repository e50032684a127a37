/**
 * What every command and query of the OM does for the copy at another site. A primary notes the
 * carried rows that a command changes, in the command's own transaction, so that every member has
 * the same list (spec: O-201). A read-only store refuses the command (spec: O-206).
 */
import type { Command, CommandContext, Query } from '../../db/definition.js';
import type {
  Cursor,
  Range,
  ResidentTable,
  Savepoints,
  Table,
  Transaction,
} from '../../db/types.js';
import { StoreError, withNextStep } from '../../model/errors.js';
import { APPLYING, CHANGED, LEFT_OUT, NOTES, SITE_ROLE } from '../state/site-tables.js';
import { pairKey } from '../state/tables.js';
import { isCarried } from './carried.js';
import { leaveOutNew, trackLeftOut } from './left-out.js';

type Writer = Transaction & Savepoints;
type AnyCommand = Command<unknown, unknown, unknown>;

/** These commands change no carried row. A standby needs the first few to write its blocks. */
const LOCAL_COMMANDS = new Set([
  'leaseBlocks',
  'allocateBlocks',
  'abortKey',
  'expireAllocations',
  'forgetBlocks',
  'recordLostBlocks',
  'noteTime',
  'setFrozen',
  'forgetEvents',
  'dropEvents',
  'watchEvents',
]);
/** These commands change how an object is stored, and Ozone's clients need them to read it. */
const SETTLING_COMMANDS = new Set(['commitInline', 'settleFile']);
/** These queries answer while a point is half applied, so that `status` and restarts work. */
const PROMPT_QUERIES = new Set([
  'getStatistics',
  'getKeyring',
  'listWebhooks',
  'listBlocks',
  'listUsedContainers',
]);

/** Passes a command's changes on, and collects the whole keys of the carried ones. */
class NotingTransaction implements Writer {
  readonly keys = new Set<string>();
  readonly #tx: Writer;

  constructor(tx: Writer) {
    this.#tx = tx;
  }

  get<Row>(table: ResidentTable<Row>, key: string): Row | undefined {
    return this.#tx.get(table, key);
  }

  load<Row>(table: Table<Row>, key: string): Promise<Row | undefined> {
    return this.#tx.load(table, key);
  }

  scan<Row>(table: Table<Row>, range?: Range): Cursor<Row> {
    return this.#tx.scan(table, range);
  }

  put<Row>(table: Table<Row>, key: string, row: Row): void {
    this.#tx.put(table, key, row);
    this.#note(table.prefix + key);
  }

  delete<Row>(table: Table<Row>, key: string): void {
    this.#tx.delete(table, key);
    this.#note(table.prefix + key);
  }

  savepoint(): void {
    this.#tx.savepoint();
  }

  /** The keys stay noted. A row that is sent without need does no harm. */
  rollBack(): void {
    this.#tx.rollBack();
  }

  #note(key: string): void {
    if (isCarried(key)) this.keys.add(key);
  }
}

/** Lists these rows for the next point. With too many, it ends the list, so that none grows. */
export function noteChanges(
  tx: Transaction,
  keys: ReadonlySet<string>,
  { index, timeMs }: Pick<CommandContext<unknown>, 'index' | 'timeMs'>,
): void {
  const notes = tx.get(NOTES, '');
  if (notes === undefined || keys.size === 0) return;
  const { fromIndex, covered, limit } = notes;
  const total = notes.total + keys.size;
  if (total - covered > limit) {
    tx.delete(NOTES, '');
    return;
  }
  tx.put(CHANGED, pairKey(index, total), [...keys]);
  const waitingMs = notes.total === covered ? timeMs : notes.waitingMs;
  tx.put(NOTES, '', { fromIndex, total, covered, limit, waitingMs });
}

async function noting<Result>(
  tx: Writer,
  context: CommandContext<unknown>,
  body: (tx: Writer) => Result | Promise<Result>,
  createsBucket: boolean,
): Promise<Result> {
  const own = new NotingTransaction(tx);
  const result = await body(own);
  if (createsBucket) await leaveOutNew(tx, own.keys);
  const leftOut = tx.get(LEFT_OUT, '');
  noteChanges(tx, leftOut ? await trackLeftOut(tx, leftOut, own.keys) : own.keys, context);
  return result;
}

function isAllowed(role: 'standby' | 'retired', method: string, args: unknown): boolean {
  // With a target, it may create the parents of a file.
  if (method === 'openKey') return (args as { target?: unknown }).target === undefined;
  return LOCAL_COMMANDS.has(method) || (role === 'retired' && SETTLING_COMMANDS.has(method));
}

export function readOnlySite(role: 'standby' | 'retired'): StoreError {
  const problem =
    role === 'standby'
      ? 'this store is a read-only standby'
      : 'this store is read-only, because it has handed over or another store was promoted';
  const next = 'Write to the primary, or run `kontiki-objectstore site promote` here';
  return withNextStep('AccessDenied', problem, next, { details: { isReadOnlySite: true } });
}

function guardCommand(method: string, command: AnyCommand): AnyCommand {
  const { onRefusal } = command;
  const run = <Result>(
    tx: Writer,
    context: CommandContext<unknown>,
    body: (tx: Writer) => Result | Promise<Result>,
  ) =>
    tx.get(NOTES, '') || tx.get(LEFT_OUT, '')
      ? noting(tx, context, body, method === 'createBucket')
      : body(tx);
  return {
    ...command,
    apply(tx, args, context) {
      const role = tx.get(SITE_ROLE, '');
      if ((role === 'standby' || role === 'retired') && !isAllowed(role, method, args)) {
        // A read must succeed, although its event is not queued.
        if (method === 'noteAccess') return {};
        throw readOnlySite(role);
      }
      return run(tx, context, (own) => command.apply(own, args, context));
    },
    ...(onRefusal && {
      onRefusal: (tx, args, context) => run(tx, context, (own) => onRefusal(own, args, context)),
    }),
  };
}

function guardQuery(method: string, query: Query<unknown, unknown>): Query<unknown, unknown> {
  if (PROMPT_QUERIES.has(method)) return query;
  return {
    ...query,
    run(reader, args) {
      if (reader.get(APPLYING, '') === undefined) return query.run(reader, args);
      throw new StoreError('Unavailable', 'the standby is applying a point: try again');
    },
  };
}

function mapMethods<Methods extends object, Method>(
  methods: Methods,
  guard: (name: string, method: Method) => Method,
): Methods {
  const entries = Object.entries(methods).map(([name, one]) => [name, guard(name, one)]);
  return Object.fromEntries(entries);
}

export const guardCommands = <All extends object>(all: All): All => mapMethods(all, guardCommand);
export const guardQueries = <All extends object>(all: All): All => mapMethods(all, guardQuery);
