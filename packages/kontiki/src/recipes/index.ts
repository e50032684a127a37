/**
 * Coordination recipes: a key-value store with transactions, watches and leases, and locks,
 * elections and queues built on it. Servers run a `StoreStateMachine`; a `StoreClient` talks to
 * them.
 *
 * @module kontiki/recipes
 */
export { Election, type ElectionOptions, Leadership, Office } from './election.js';
export {
  AnswerTooLargeError,
  DeliveryLostError,
  HistoryCompactedError,
  LeaseLostError,
} from './errors.js';
export { StoreLease } from './lease.js';
export { HeldLock, type LockOptions } from './lock.js';
export {
  type ConsumerOptions,
  Delivery,
  QueueConsumer,
  type ReceiveOptions,
  StoreQueue,
} from './queue.js';
export { StoreSnapshotError, StoreStateMachine, StoreVersionError } from './store/index.js';
export {
  type StoreCallOptions,
  StoreClient,
  type StoreClientOptions,
  type StoreList,
} from './store-client.js';
export { type StoreChange, StoreItem } from './store-item.js';
export type {
  Comparison,
  ListOptions,
  PutOptions,
  StoreCondition,
  StoreItems,
  StoreOperation,
  StoreTransaction,
  StoreValue,
  TransactionOutcome,
} from './transaction.js';
export type { WatchOptions } from './watch.js';
