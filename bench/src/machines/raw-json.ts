import { BaseStateMachine, type TransactionContext } from 'kontiki';

const encode = (value: unknown) => Buffer.from(JSON.stringify(value));
const decoder = new TextDecoder();

/** The program of `typed.ts`, written for the raw API, without snapshots or rollback. */
export default class RawJsonMachine extends BaseStateMachine {
  #writes = 0;
  readonly #values = new Map<number, string>();

  override applyTransaction({ logData }: TransactionContext): Uint8Array {
    const { key, value } = JSON.parse(decoder.decode(logData)) as { key: number; value: string };
    this.#values.set(key, value);
    return encode(++this.#writes);
  }

  override query(): Uint8Array {
    return encode(this.#writes);
  }
}
