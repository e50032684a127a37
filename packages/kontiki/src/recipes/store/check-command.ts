import type { Claim, Command, Operation, Put, Query, Transaction, Watch } from './gen/store_pb.js';
import { isOfNewerVersion } from './newer-version.js';
import { isQueuePrefix } from './queue-index.js';
import { MAX_VALUE_BYTES } from './reply-size.js';
import { SUFFIX_LENGTH } from './sequential-key.js';
import { SET_TARGETS_MAX } from './target-map.js';

export const MAX_KEY_LENGTH = 4_096;
export const MAX_OPERATIONS = 1_000;
export const MIN_TTL_MS = 100;
export const MAX_TTL_MS = 366 * 24 * 3600 * 1000;

const MAX_SET_ID_LENGTH = 64;

export function keyProblem(key: string, mayBeEmpty = false): string | undefined {
  if (key === '' && !mayBeEmpty) return 'a key is empty';
  return key.length > MAX_KEY_LENGTH ? `a key has ${key.length} characters` : undefined;
}

function putProblem({ key, sequential, value }: Put): string | undefined {
  const isTooLong = sequential && key.length > MAX_KEY_LENGTH - SUFFIX_LENGTH;
  if (isTooLong) return `a key has ${key.length} characters, and gets ${SUFFIX_LENGTH} more`;
  return keyProblem(key) ?? valueProblem(value);
}

function valueProblem({ length }: Uint8Array): string | undefined {
  if (length <= MAX_VALUE_BYTES) return undefined;
  return `a value of ${length} bytes is too large: the limit is ${MAX_VALUE_BYTES}`;
}

function operationProblem({ operation }: Operation): string | undefined {
  switch (operation.case) {
    case 'put':
      return putProblem(operation.value);
    case 'delete':
    case 'range':
      return keyProblem(operation.value.key, operation.value.prefix);
    default:
      return undefined;
  }
}

function transactionProblem(transaction: Transaction): string | undefined {
  const operations = [...transaction.operations, ...transaction.otherwise];
  const count = operations.length + transaction.conditions.length;
  if (count > MAX_OPERATIONS) return `${count} conditions and operations are too many`;
  for (const { key } of transaction.conditions) {
    const problem = keyProblem(key);
    if (problem !== undefined) return problem;
  }
  for (const operation of operations) {
    const problem = operationProblem(operation);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function queueProblem(queue: string): string | undefined {
  return (
    keyProblem(queue) ?? (isQueuePrefix(queue) ? undefined : 'the prefix is not that of a queue')
  );
}

export function problemOfClaim(claim: Claim): string | undefined {
  if (claim.$unknown !== undefined) return 'the command, or a part of it, is unknown here';
  return claim.leaseId > 0 ? queueProblem(claim.queue) : 'a claim needs a lease';
}

function watchProblem({ key, prefix, set }: Watch): string | undefined {
  if (set !== undefined) {
    if (set.id.length > MAX_SET_ID_LENGTH) return 'the id of a watch set is too long';
    if (!(set.version > 0)) return 'a watch set needs a version';
    const count = Math.max(set.add.length, set.remove.length);
    if (count > SET_TARGETS_MAX) return `${count} targets are too many for a watch set`;
  }
  return keyProblem(key, prefix);
}

/** Why a query is rejected, if it is: it would use too much of the server's time or memory. */
export function problemOfQuery({ query }: Query): string | undefined {
  if (query.case === 'watch') return watchProblem(query.value);
  if (query.case === 'awaitMessages') {
    const { queue, count } = query.value;
    if (count >= 1 && count <= MAX_OPERATIONS) return queueProblem(queue);
    return `a wait for ${count} messages is outside the range 1 to ${MAX_OPERATIONS}`;
  }
  if (query.case !== 'ranges') return undefined;
  const { ranges } = query.value;
  return ranges.length > MAX_OPERATIONS ? `${ranges.length} ranges are too many` : undefined;
}

/** Why a command is rejected, if it is. Checked before the command is appended to the log. */
export function problemOf(message: Command): string | undefined {
  if (isOfNewerVersion(message)) return 'the command, or a part of it, is unknown here';
  const { command } = message;
  if (command.case === 'transaction') return transactionProblem(command.value);
  if (command.case !== 'grantLease') return undefined;
  const { ttlMs } = command.value;
  if (Number.isInteger(ttlMs) && ttlMs >= MIN_TTL_MS && ttlMs <= MAX_TTL_MS) return undefined;
  return `a lease of ${ttlMs} ms is outside the range ${MIN_TTL_MS} to ${MAX_TTL_MS}`;
}
