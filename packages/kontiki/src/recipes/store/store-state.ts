import { create } from '@bufbuild/protobuf';
import { ChangeHistory } from './change-history.js';
import { holds } from './conditions.js';
import {
  type Change,
  type Command,
  type CommandResult,
  CommandResultSchema,
  type Delete,
  type Item,
  type Operation,
  type OperationResult,
  OperationResultSchema,
  Problem,
  type Put,
  type Transaction,
  TransactionResultSchema,
} from './gen/store_pb.js';
import { ItemTree, withoutValue } from './item-tree.js';
import { LeaseClock } from './lease-clock.js';
import { type Lease, LeaseTable } from './lease-table.js';
import { QueueIndex } from './queue-index.js';
import { REPLY_ITEMS_MAX, ReplySize } from './reply-size.js';
import { suffixOf } from './sequential-key.js';
import { firstOf } from './sorted-tree.js';

/**
 * Items of expired leases are deleted this many per entry, so that no entry takes long to apply.
 */
const ENDED_ITEMS = 1_000;

/** The parts of a store's state. */
export interface StoreParts {
  readonly items: ItemTree;
  readonly queues: QueueIndex;
  readonly leases: LeaseTable;
  readonly history: ChangeHistory;
  readonly clock: LeaseClock;
  readonly revision: number;
}

export function emptyStore(): StoreParts {
  const items = new ItemTree();
  return {
    items,
    queues: new QueueIndex(items),
    leases: new LeaseTable(),
    history: new ChangeHistory(),
    clock: new LeaseClock(),
    revision: 0,
  };
}

/** The state of the store, a function of the log entries alone. A revision is a log index. */
export class StoreState {
  readonly items: ItemTree;
  readonly queues: QueueIndex;
  readonly leases: LeaseTable;
  readonly history: ChangeHistory;
  readonly clock: LeaseClock;
  /** The revision of the last write. */
  #revision: number;
  /** The changes of the current write, and the item that each one replaced. */
  #changes: Change[] = [];
  #before: (Item | undefined)[] = [];
  /** The number of sequential puts in the current write. */
  #sequentials = 0;

  constructor(parts: StoreParts = emptyStore()) {
    this.items = parts.items;
    this.queues = parts.queues;
    this.leases = parts.leases;
    this.history = parts.history;
    this.clock = parts.clock;
    this.#revision = parts.revision;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Applies one entry and returns its result and changes. */
  apply(
    command: Command,
    { term, index }: { readonly term: number; readonly index: number },
  ): { readonly result: CommandResult; readonly changes: readonly Change[] } {
    this.#revision = index;
    this.#changes = [];
    this.#before = [];
    this.#sequentials = 0;
    this.clock.advance(term, command.leaderTimeMs);
    for (const lease of this.leases.endedAt(this.clock.nowMs)) this.#clear(lease);
    const result = create(CommandResultSchema, { revision: index });
    this.#execute(command, result);
    for (const change of this.#changes) this.history.add(change);
    return { result, changes: this.#changes };
  }

  #execute({ command }: Command, result: CommandResult): void {
    switch (command.case) {
      case 'transaction':
        this.#transact(command.value, result);
        break;
      case 'grantLease': {
        const { ttlMs } = command.value;
        this.leases.add(result.revision, ttlMs, this.clock.nowMs + ttlMs);
        break;
      }
      case 'keepLease': {
        const lease = this.#liveLease(command.value);
        if (lease === undefined) {
          result.problem = Problem.LEASE_NOT_FOUND;
          break;
        }
        lease.endMs = this.clock.nowMs + lease.ttlMs;
        result.leaseItems = lease.keys.size;
        break;
      }
      case 'revokeLease': {
        const lease = this.#liveLease(command.value);
        if (lease === undefined) {
          result.problem = Problem.LEASE_NOT_FOUND;
          break;
        }
        this.leases.end(lease, this.clock.nowMs);
        this.#clear(lease);
        break;
      }
      default:
    }
  }

  #transact(transaction: Transaction, result: CommandResult): void {
    const succeeded = transaction.conditions.every((condition) =>
      holds(condition, this.items.get(condition.key)),
    );
    const operations = succeeded ? transaction.operations : transaction.otherwise;
    if (!operations.every((operation) => this.#hasLease(operation))) {
      result.problem = Problem.LEASE_NOT_FOUND;
      return;
    }
    const results = this.#operateAll(operations);
    if (results === undefined) result.problem = Problem.ANSWER_TOO_LARGE;
    else result.transaction = create(TransactionResultSchema, { succeeded, results });
  }

  /**
   * Returns undefined, with nothing changed, if the reply would be too large. The size is known
   * only during execution, because each operation sees the changes of the earlier ones.
   */
  #operateAll(operations: readonly Operation[]): OperationResult[] | undefined {
    const size = new ReplySize();
    const first = this.#changes.length;
    const results: OperationResult[] = [];
    for (const operation of operations) {
      const result = this.#operate(operation);
      if (!size.add(result.items)) {
        this.#rollBack(first);
        return undefined;
      }
      results.push(result);
    }
    return results;
  }

  /** Undoes the changes of the current write, from position `first` on. */
  #rollBack(first: number): void {
    while (this.#changes.length > first) {
      const key = this.#changes.pop()?.item?.key ?? '';
      this.#replace(key, this.items.get(key), this.#before.pop());
    }
  }

  #hasLease({ operation }: Operation): boolean {
    if (operation.case !== 'put' || operation.value.leaseId === 0) return true;
    return this.#liveLease(operation.value.leaseId) !== undefined;
  }

  #liveLease(id: number): Lease | undefined {
    const lease = this.leases.get(id);
    return lease !== undefined && lease.endMs > this.clock.nowMs ? lease : undefined;
  }

  #operate({ operation }: Operation): OperationResult {
    switch (operation.case) {
      case 'put': {
        const items = this.#put(operation.value);
        // The writer already has the value.
        const shown = operation.value.touch ? items : items.map(withoutValue);
        return create(OperationResultSchema, { items: shown });
      }
      case 'delete':
        return this.#delete(operation.value);
      case 'range':
        return this.items.read(operation.value);
      default:
        return create(OperationResultSchema);
    }
  }

  #put(put: Put): Item[] {
    const revision = this.#revision;
    const key = put.sequential ? put.key + suffixOf(revision, this.#sequentials++) : put.key;
    const before = this.items.get(key);
    if (put.touch && before === undefined) return [];
    const { value, leaseId } =
      put.touch && before !== undefined
        ? before
        : // Copy, so that the item does not keep the whole message buffer in memory.
          { value: new Uint8Array(put.value), leaseId: put.leaseId };
    const item: Item = {
      $typeName: 'kontiki.store.Item',
      key,
      value,
      leaseId,
      revision,
      createdRevision: before?.createdRevision ?? revision,
      version: (before?.version ?? 0) + 1,
    };
    this.#replace(key, before, item);
    this.#changed(item, before, false);
    return [item];
  }

  #delete({ key, prefix, limit }: Delete): OperationResult {
    // One key over the reply limit is enough to detect that there are too many.
    const most = Math.min(limit === 0 ? Number.POSITIVE_INFINITY : limit, REPLY_ITEMS_MAX + 1);
    const keys = prefix ? this.items.keysOf(key, most) : [key];
    const items = keys.flatMap((one) => this.#remove(one) ?? []).map(withoutValue);
    const more = prefix && this.items.keysOf(key, 1).length > 0;
    return create(OperationResultSchema, { items, more });
  }

  /** Returns the removed item. */
  #remove(key: string): Item | undefined {
    const before = this.items.get(key);
    if (before === undefined) return undefined;
    this.#replace(key, before, undefined);
    this.#changed({ ...withoutValue(before), revision: this.#revision, leaseId: 0 }, before, true);
    return before;
  }

  #changed(item: Item, before: Item | undefined, deleted: boolean): void {
    this.#changes.push({ $typeName: 'kontiki.store.Change', item, deleted });
    this.#before.push(before);
  }

  /** Replaces or deletes the item at `key`, and updates the leases' keys and the queue index. */
  #replace(key: string, before: Item | undefined, item: Item | undefined): void {
    if (before !== undefined) this.leases.get(before.leaseId)?.keys.delete(key);
    if (item === undefined) this.items.delete(key);
    else {
      this.leases.get(item.leaseId)?.keys.set(key, undefined);
      this.items.set(item);
    }
    if (before === undefined || item === undefined) this.queues.update(key);
  }

  /** Deletes the items of an expired lease, over several writes if there are many. */
  #clear(lease: Lease): void {
    const left = ENDED_ITEMS - this.#changes.length;
    for (const key of firstOf(lease.keys.keys(), left)) this.#remove(key);
    if (lease.keys.size === 0) this.leases.remove(lease);
  }
}
