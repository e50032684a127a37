import { crc32 } from 'node:zlib';
import { BaseStateMachine, type TransactionContext } from 'kontiki';

/** The reply to a query. */
export interface EchoState {
  readonly writes: number;
  /** Sum of the checksums of all values, modulo 2^32. */
  readonly checksum: number;
}

const STATE_BYTES = 12;
const state = new DataView(new ArrayBuffer(STATE_BYTES));
const stateBytes = new Uint8Array(state.buffer);
const number = new DataView(new ArrayBuffer(8));
const numberBytes = new Uint8Array(number.buffer);

/** The reply to a write: its number. Copying is much cheaper than a new array and view. */
export function encodeReply(count: number): Uint8Array {
  number.setFloat64(0, count);
  return numberBytes.slice();
}

/** Counts the values written and adds up their checksums, at negligible cost. */
export default class EchoMachine extends BaseStateMachine {
  #writes = 0;
  #checksum = 0;

  /** Replies with the number of the write, 8 bytes. */
  override applyTransaction(context: TransactionContext): Uint8Array {
    this.#writes++;
    this.#checksum = (this.#checksum + checksumOf(context.logData)) >>> 0;
    return encodeReply(this.#writes);
  }

  override query(_message: Uint8Array): Uint8Array {
    return encodeEchoState({ writes: this.#writes, checksum: this.#checksum });
  }
}

export function checksumOf(value: Uint8Array): number {
  return crc32(value);
}

export function encodeEchoState({ writes, checksum }: EchoState): Uint8Array {
  state.setFloat64(0, writes);
  state.setUint32(8, checksum);
  return stateBytes.slice();
}

/** Decodes the reply to a query. Throws if it is malformed. */
export function decodeEchoState(reply: Uint8Array | undefined): EchoState {
  if (reply?.length !== STATE_BYTES) throw new Error('a server sent a malformed state');
  const view = new DataView(reply.buffer, reply.byteOffset, reply.byteLength);
  return { writes: view.getFloat64(0), checksum: view.getUint32(8) };
}
