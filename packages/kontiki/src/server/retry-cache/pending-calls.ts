import { equalBytes } from '../../common/bytes.js';
import type { CallId } from '../../protocol/ids.js';
import { hashOfCall } from './call-hash.js';
import { CallTable } from './call-table.js';

interface Call<P> {
  readonly clientId: Uint8Array;
  readonly callId: CallId;
  readonly pending: P;
}

/** The writes that have no result yet, by client id and call id. */
export class PendingCalls<P extends object> {
  /** Maps a call's hash to its position in `#calls` plus one. */
  readonly #table = new CallTable();
  readonly #calls: (Call<P> | undefined)[] = [];
  readonly #freePositions: number[] = [];

  get size(): number {
    return this.#table.size;
  }

  get(clientId: Uint8Array, callId: CallId): P | undefined {
    const slot = this.#find(clientId, callId);
    return slot < 0 ? undefined : this.#callIn(slot)?.pending;
  }

  /** Replaces any existing value for the call. */
  set(clientId: Uint8Array, callId: CallId, pending: P): void {
    this.remove(clientId, callId);
    const position = this.#freePositions.pop() ?? this.#calls.length;
    this.#calls[position] = { clientId, callId, pending };
    this.#table.insert(hashOfCall(clientId, callId), position + 1);
  }

  /** Returns the removed value. */
  remove(clientId: Uint8Array, callId: CallId): P | undefined {
    const slot = this.#find(clientId, callId);
    if (slot < 0) return undefined;
    const position = this.#table.valueAt(slot) - 1;
    const call = this.#calls[position];
    this.#calls[position] = undefined;
    this.#freePositions.push(position);
    this.#table.removeAt(slot);
    return call?.pending;
  }

  #find(clientId: Uint8Array, callId: CallId): number {
    if (this.#table.size === 0) return -1;
    const hash = hashOfCall(clientId, callId);
    let slot = this.#table.first(hash);
    while (slot >= 0 && !isOf(this.#callIn(slot), clientId, callId)) {
      slot = this.#table.next(slot, hash);
    }
    return slot;
  }

  #callIn(slot: number): Call<P> | undefined {
    return this.#calls[this.#table.valueAt(slot) - 1];
  }
}

function isOf(call: Call<object> | undefined, clientId: Uint8Array, callId: CallId): boolean {
  return call?.callId === callId && equalBytes(call.clientId, clientId);
}
