import type { OptionTypesOf } from '../common/option-checks.js';
import type { StoreCallOptions, StoreClientOptions, StorePutOptions } from './store-client.js';
import type { ListOptions } from './transaction.js';
import type { WatchOptions } from './watch.js';

/** The options of the store's methods, against which a caller's are checked. */
export const CALL_OPTIONS: OptionTypesOf<StoreCallOptions> = { signal: 'signal' };

export const CLIENT_OPTIONS: OptionTypesOf<StoreClientOptions> = {
  runtime: 'object',
  onAnswer: 'function',
  requestTimeoutMs: 'number',
};

export const RANGE_OPTIONS: OptionTypesOf<ListOptions> = {
  after: 'string',
  before: 'string',
  reverse: 'boolean',
  limit: 'number',
  keysOnly: 'boolean',
};

export const LIST_OPTIONS = { ...RANGE_OPTIONS, ...CALL_OPTIONS };

export const PUT_OPTIONS: OptionTypesOf<StorePutOptions> = {
  ...CALL_OPTIONS,
  lease: 'object',
  sequential: 'boolean',
  ttlMs: 'number',
};

export const WATCH_OPTIONS: OptionTypesOf<WatchOptions> = {
  ...CALL_OPTIONS,
  prefix: 'boolean',
  after: 'number',
};
