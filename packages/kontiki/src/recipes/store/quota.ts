import { StoreFullError } from '../errors.js';
import type { Command, Operation } from './gen/store_pb.js';
import { addItem, type Footprint } from './packed-item.js';
import { suffixOf } from './sequential-key.js';
import type { StoreState } from './store-state.js';

/** The approximate heap of a lease. */
const LEASE_BYTES = 500;
/** Writes that are needed to drain a store may exceed the quota by this factor. */
const HEADROOM = 1.1;
const COORDINATION_KEY = /^(?:locks\/|elections\/|queues\/[^/]+\/claims\/)/;

/** What a write adds to the store at most. */
export interface Growth extends Footprint {
  /** True for leases, locks, claims and moves, without which a full queue could not be drained. */
  usesHeadroom: boolean;
}

type Sized = Pick<StoreState, 'items' | 'leases'>;

function growthOfBranch(operations: readonly Operation[], { items }: Sized): Growth {
  const growth = { bytes: 0, heapBytes: 0, usesHeadroom: false };
  /** The value lengths after the operations so far; undefined for a deleted item. */
  const lengths = new Map<string, number | undefined>();
  const replace = (key: string, length: number | undefined): boolean => {
    const before = lengths.has(key) ? lengths.get(key) : items.valueLength(key);
    if (before !== undefined) addItem(growth, key, before, -1);
    if (length !== undefined) addItem(growth, key, length, 1);
    lengths.set(key, length);
    return before !== undefined;
  };
  let deletes = false;
  let onlyCoordinates = true;
  for (const { operation } of operations) {
    if (operation.case === 'delete' && !operation.value.prefix) {
      if (replace(operation.value.key, undefined)) deletes = true;
    } else if (operation.case === 'put' && !operation.value.touch) {
      const { key, value, sequential, leaseId } = operation.value;
      if (sequential) addItem(growth, key + suffixOf(0, 0), value.length, 1);
      else replace(key, value.length);
      if (leaseId === 0 || !COORDINATION_KEY.test(key)) onlyCoordinates = false;
    }
  }
  growth.usesHeadroom = deletes || onlyCoordinates;
  return growth;
}

/** Either branch may be taken by the time that a transaction is applied. */
function growthOf({ command }: Command, state: Sized): Growth {
  if (command.case === 'grantLease') {
    return { bytes: LEASE_BYTES, heapBytes: LEASE_BYTES, usesHeadroom: true };
  }
  if (command.case !== 'transaction') return { bytes: 0, heapBytes: 0, usesHeadroom: true };
  const first = growthOfBranch(command.value.operations, state);
  const second = growthOfBranch(command.value.otherwise, state);
  return {
    bytes: Math.max(0, first.bytes, second.bytes),
    heapBytes: Math.max(0, first.heapBytes, second.heapBytes),
    usesHeadroom: first.usesHeadroom && second.usesHeadroom,
  };
}

/** The estimated memory of the items and leases. */
export function footprintOf({ items, leases }: Sized): Footprint {
  const { bytes, heapBytes } = items.footprint;
  const ofLeases = leases.size * LEASE_BYTES;
  return { bytes: bytes + ofLeases, heapBytes: heapBytes + ofLeases };
}

/**
 * Refuses writes that would make the store too large. Only the leader asks it, before it logs a
 * write: what is in the log or in a snapshot is always applied.
 */
export class Quota {
  readonly #limits: Readonly<Footprint>;
  /** The growth of the writes that are admitted but not applied yet. */
  readonly #pending: Footprint = { bytes: 0, heapBytes: 0 };

  constructor(limits: Readonly<Footprint>) {
    this.#limits = limits;
  }

  /** Reserves the command's growth until `release`. Throws StoreFullError. */
  admit(command: Command, state: Sized): Growth {
    const growth = growthOf(command, state);
    const used = footprintOf(state);
    for (const part of ['bytes', 'heapBytes'] as const) {
      const limit = this.#limits[part];
      const after = used[part] + this.#pending[part] + growth[part];
      if (growth[part] === 0 || after <= limit * (growth.usesHeadroom ? HEADROOM : 1)) continue;
      const [what, remedy] =
        part === 'bytes'
          ? ['its quota', 'raise kontiki.store.quota (quotaBytes in a program)']
          : ['its share of the heap', 'start the servers with a larger --max-old-space-size'];
      throw new StoreFullError(
        `the store is full: this write would take it to ${after} bytes, and ${what} is ${limit}. ` +
          `Nothing was changed. Delete items, or ${remedy}`,
      );
    }
    this.#pending.bytes += growth.bytes;
    this.#pending.heapBytes += growth.heapBytes;
    return growth;
  }

  release(growth: Growth): void {
    this.#pending.bytes -= growth.bytes;
    this.#pending.heapBytes -= growth.heapBytes;
  }
}
