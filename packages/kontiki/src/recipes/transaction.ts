import { isUint8Array } from 'node:util/types';
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { InvalidArgumentError } from '../common/errors.js';
import { type OptionTypes, typeText } from '../common/option-checks.js';
import { warnAboutOptions, warnOnce } from '../runtime/option-warnings.js';
import { RANGE_OPTIONS } from './option-types.js';
import {
  type ConditionSchema,
  type OperationSchema,
  Relation,
  type Transaction,
  TransactionSchema,
} from './store/gen/store_pb.js';
import type { StoreItem } from './store-item.js';
import { keyOf } from './store-key.js';

/** Bytes, or text that is stored as UTF-8. */
export type StoreValue = Uint8Array | string;

/** A value to test for equality, or another relation such as `{ greater: 5 }`. */
export type Comparison<T = number> =
  | T
  | { readonly equal: T }
  | { readonly not: T }
  | { readonly less: T }
  | { readonly greater: T };

/**
 * A condition on an item. A missing item has revision, created revision and version 0. It has no
 * value, so every value comparison is false.
 */
export type StoreCondition =
  | { readonly key: string; readonly exists: boolean }
  /** Values are compared byte by byte. */
  | { readonly key: string; readonly value: Comparison<StoreValue> }
  | { readonly key: string; readonly revision: Comparison }
  | { readonly key: string; readonly createdRevision: Comparison }
  | { readonly key: string; readonly version: Comparison };

/** Selects the items of a prefix to list. */
export interface ListOptions {
  /** Only keys after this one, usually the last key of the previous page. */
  readonly after?: string;
  /** Only keys before this one. */
  readonly before?: string;
  /** Lists in descending key order. */
  readonly reverse?: boolean;
  /** The maximum number of items. A page never exceeds 10,000 items or about 1 MiB. */
  readonly limit?: number;
  /** Omits the values. */
  readonly keysOnly?: boolean;
}

export interface PutOptions {
  /** The item is deleted when this lease ends. */
  readonly lease?: { readonly id: number };
}

/** One step of a transaction. */
export type StoreOperation =
  | ({
      readonly put: string;
      readonly value: StoreValue;
      /**
       * Appends the revision to the key, plus a counter if the transaction has several sequential
       * puts, so that keys are unique and sort in write order.
       */
      readonly sequential?: boolean;
    } & PutOptions)
  /** Increments the version of an existing item without changing its value. */
  | { readonly touch: string }
  /** The deleted item is returned without its value; add a `get` before it if you need that. */
  | { readonly delete: string }
  /** Deletes all items with a prefix, or the first `limit` of them. */
  | { readonly deletePrefix: string; readonly limit?: number }
  | { readonly get: string }
  | ({ readonly list: string } & ListOptions);

/**
 * Executes `do` atomically if all conditions hold, and `else` otherwise. A transaction may read,
 * write and delete up to 16 MiB of keys and values, and about 20,000 items.
 */
export interface StoreTransaction {
  readonly if?: readonly StoreCondition[];
  readonly do: readonly StoreOperation[];
  readonly else?: readonly StoreOperation[];
}

/** The items that an operation read, wrote or deleted. Deleted items have no value. */
export interface StoreItems {
  readonly items: readonly StoreItem[];
  /** Whether more items follow the last one. */
  readonly more: boolean;
}

export interface TransactionOutcome {
  /** Whether all conditions held, so that `do` was executed instead of `else`. */
  readonly succeeded: boolean;
  readonly revision: number;
  /** One result per operation. */
  readonly results: readonly StoreItems[];
}

/** Asks the leader for the oldest free message of a queue. It must be the whole transaction. */
export class ClaimOperation {
  /** The key prefix of the queue. */
  readonly queue: string;
  readonly leaseId: number;

  constructor(queue: string, leaseId: number) {
    this.queue = queue;
    this.leaseId = leaseId;
  }

  /** Claims are not among the public operations. */
  asTransaction(): StoreTransaction {
    return { do: [this as object as StoreOperation] };
  }
}

/** The properties of each operation, by the one that names it. */
const OPERATIONS: Readonly<Record<string, OptionTypes>> = {
  put: { put: 'any', value: 'any', sequential: 'boolean', lease: 'object' },
  touch: { touch: 'any' },
  delete: { delete: 'any' },
  deletePrefix: { deletePrefix: 'any', limit: 'any' },
  get: { get: 'any' },
  list: { list: 'any', ...RANGE_OPTIONS },
};
/** The same for conditions. */
const CONDITIONS: Readonly<Record<string, OptionTypes>> = {
  exists: { key: 'any', exists: 'boolean' },
  value: { key: 'any', value: 'any' },
  revision: { key: 'any', revision: 'any' },
  createdRevision: { key: 'any', createdRevision: 'any' },
  version: { key: 'any', version: 'any' },
};
const TRANSACTION: OptionTypes = { if: 'object', do: 'object', else: 'object' };

/** Warns about the properties that the first matching kind would ignore. */
function warnAboutExtras(what: string, given: object, kinds: typeof OPERATIONS): void {
  for (const name in kinds) {
    if (!(name in given)) continue;
    warnAboutOptions(`${what} "${name}"`, given, kinds[name] ?? {});
    return;
  }
}

const encoder = new TextEncoder();

/** Throws InvalidArgumentError for other types, so that undefined is not stored as empty. */
export function bytesOf(value: StoreValue): Uint8Array {
  if (typeof value === 'string') return encoder.encode(value);
  if (isUint8Array(value)) return value;
  throw new InvalidArgumentError(
    `a value must be text or a Uint8Array, not ${typeText(value)}; ` +
      'putJson and sendJson take other values',
  );
}

function numberOf(value: number): number {
  if (typeof value === 'number') return value;
  throw new InvalidArgumentError(`revisions and versions are numbers, not ${typeof value}`);
}

function compared<T extends number | StoreValue>(
  comparison: Comparison<T>,
): [relation: Relation, value: T] {
  if (typeof comparison === 'object' && comparison !== null) {
    if (!isUint8Array(comparison) && Object.keys(comparison).length > 1) {
      warnOnce('a comparison has several relations, but only one counts: use several conditions');
    }
    if ('equal' in comparison) return [Relation.EQUAL, comparison.equal];
    if ('not' in comparison) return [Relation.NOT_EQUAL, comparison.not];
    if ('less' in comparison) return [Relation.LESS, comparison.less];
    if ('greater' in comparison) return [Relation.GREATER, comparison.greater];
  }
  return [Relation.EQUAL, comparison];
}

function conditionOf(condition: StoreCondition): MessageInitShape<typeof ConditionSchema> {
  const key = keyOf(condition.key);
  warnAboutExtras('the condition', condition, CONDITIONS);
  if ('exists' in condition) {
    const relation = condition.exists ? Relation.GREATER : Relation.EQUAL;
    return { key, relation, operand: { case: 'revision', value: 0 } };
  }
  if ('value' in condition) {
    const [relation, value] = compared(condition.value);
    return { key, relation, operand: { case: 'value', value: bytesOf(value) } };
  }
  if ('revision' in condition) {
    const [relation, value] = compared(condition.revision);
    return { key, relation, operand: { case: 'revision', value: numberOf(value) } };
  }
  if ('createdRevision' in condition) {
    const [relation, value] = compared(condition.createdRevision);
    return { key, relation, operand: { case: 'createdRevision', value: numberOf(value) } };
  }
  if ('version' in condition) {
    const [relation, value] = compared(condition.version);
    return { key, relation, operand: { case: 'version', value: numberOf(value) } };
  }
  throw unknown('condition', condition);
}

/** The limit; 0 for none. Throws InvalidArgumentError unless it is a non-negative integer. */
function limitOf({ limit = 0 }: { readonly limit?: number }): number {
  if (Number.isInteger(limit) && limit >= 0) return limit;
  throw new InvalidArgumentError(`limit must be a whole number, not ${limit}`);
}

function unknown(what: string, given: object): InvalidArgumentError {
  return new InvalidArgumentError(`no ${what} has the properties ${Object.keys(given).join(', ')}`);
}

/** The range of a prefix. Throws InvalidArgumentError for an invalid key or limit. */
export function rangeOf(prefix: string, options: ListOptions = {}) {
  const { after = '', before = '', reverse = false, keysOnly = false } = options;
  const bounds = { after: keyOf(after), before: keyOf(before), limit: limitOf(options) };
  return { key: keyOf(prefix), prefix: true, ...bounds, reverse, keysOnly };
}

function operationOf(
  operation: StoreOperation | ClaimOperation,
): MessageInitShape<typeof OperationSchema> {
  if (operation instanceof ClaimOperation) {
    const value = { queue: operation.queue, leaseId: operation.leaseId };
    return { operation: { case: 'claim', value } };
  }
  warnAboutExtras('the operation', operation, OPERATIONS);
  if ('put' in operation) {
    const { value, sequential = false, lease } = operation;
    if (typeof lease === 'object' && typeof lease?.id !== 'number') {
      warnOnce(`option "lease" must be a lease, not ${typeText(lease)}: the item will not expire`);
    }
    const key = keyOf(operation.put);
    const put = { key, value: bytesOf(value), sequential, leaseId: lease?.id ?? 0 };
    return { operation: { case: 'put', value: put } };
  }
  if ('touch' in operation) {
    return { operation: { case: 'put', value: { key: keyOf(operation.touch), touch: true } } };
  }
  if ('delete' in operation) {
    return { operation: { case: 'delete', value: { key: keyOf(operation.delete) } } };
  }
  if ('deletePrefix' in operation) {
    const value = { key: keyOf(operation.deletePrefix), prefix: true, limit: limitOf(operation) };
    return { operation: { case: 'delete', value } };
  }
  if ('get' in operation) {
    return { operation: { case: 'range', value: { key: keyOf(operation.get) } } };
  }
  if ('list' in operation) {
    return { operation: { case: 'range', value: rangeOf(operation.list, operation) } };
  }
  throw unknown('operation', operation);
}

/** Encodes a transaction. Throws InvalidArgumentError for input that would be misinterpreted. */
export function encodeTransaction(transaction: StoreTransaction): Transaction {
  warnAboutOptions('StoreClient.transaction', transaction, TRANSACTION);
  return create(TransactionSchema, {
    conditions: (transaction.if ?? []).map(conditionOf),
    operations: transaction.do.map(operationOf),
    otherwise: (transaction.else ?? []).map(operationOf),
  });
}
