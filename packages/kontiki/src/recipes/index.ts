/**
 * Coordination recipes: a key-value store with transactions, watches and leases, and locks,
 * elections and queues built on it. Servers run a `StoreStateMachine`; a `StoreClient` talks to
 * them.
 *
 * @module kontiki/recipes
 */

export { ConnectedStore, connectStore } from './connect-store.js';
export { Delivery, type ReleaseOptions } from './delivery.js';
export { Election, type ElectionOptions, Leadership, Office } from './election.js';
export {
  AnswerTooLargeError,
  DeliveryLostError,
  HistoryCompactedError,
  LeaseLostError,
  StoreFullError,
} from './errors.js';
export { StoreLease } from './lease.js';
export { HeldLock, type LockCallback, type LockOptions } from './lock.js';
export { type SendOptions, StoreQueue } from './queue.js';
export { type ConsumerOptions, QueueConsumer, type ReceiveOptions } from './queue-consumer.js';
export { type MessageHandler, QueueWorker, type WorkerOptions } from './queue-worker.js';
export {
  StoreSnapshotError,
  StoreStateMachine,
  type StoreStateMachineOptions,
  StoreVersionError,
} from './store/index.js';
export {
  type StoreCallOptions,
  StoreClient,
  type StoreClientOptions,
  type StoreList,
  type StorePutOptions,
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
