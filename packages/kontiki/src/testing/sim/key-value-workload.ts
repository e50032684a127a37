import type { SeededRandom } from '../../common/seeded-random.js';
import { BaseStateMachine } from '../../statemachine/index.js';
import type { TransactionContext } from '../../statemachine/types.js';
import {
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
} from '../linearizability/models/key-value.js';
import { bytes, text } from '../recording-state-machine.js';
import type { Workload } from './workload.js';

const KEYS = ['a', 'b', 'c', 'd', 'e'];

/** A string key-value store with snapshots; the default state machine of simulations. */
export class KeyValueStateMachine extends BaseStateMachine {
  #values = new Map<string, string>();

  override applyTransaction(context: TransactionContext): Uint8Array {
    const input = JSON.parse(text(context.logData)) as KeyValueInput;
    return encodeOutput(this.#apply(input));
  }

  override query(message: Uint8Array): Uint8Array {
    return encodeOutput(this.#apply(JSON.parse(text(message)) as KeyValueInput));
  }

  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(bytes(JSON.stringify([...this.#values])));
  }

  protected override restore(content: Uint8Array): void {
    this.#values = new Map(JSON.parse(text(content)) as [string, string][]);
  }

  #apply(input: KeyValueInput): KeyValueOutput {
    const { key } = input;
    const value = this.#values.get(key);
    switch (input.kind) {
      case 'get':
        return value;
      case 'put':
        this.#values.set(key, input.value);
        return undefined;
      case 'delete':
        return this.#values.delete(key);
      case 'compareAndSet':
        if (value !== input.expected) return false;
        this.#values.set(key, input.value);
        return true;
    }
  }
}

function encodeOutput(output: KeyValueOutput): Uint8Array {
  return bytes(JSON.stringify(output ?? null));
}

function draw(random: SeededRandom): KeyValueInput {
  const key = random.pick(KEYS) ?? 'a';
  const dice = random.below(100);
  if (dice < 40) return { kind: 'get', key };
  const value = String(random.below(1_000_000));
  if (dice < 85) return { kind: 'put', key, value };
  if (dice < 92) return { kind: 'delete', key };
  const expected = random.chance(50) ? undefined : String(random.below(1_000_000));
  return { kind: 'compareAndSet', key, expected, value };
}

/** A workload of gets, puts, deletes and compare-and-sets on a few keys. */
export const keyValueWorkload: Workload<string | undefined, KeyValueInput, KeyValueOutput> = {
  stateMachine: ({ fileSystem }) => new KeyValueStateMachine({ fs: fileSystem }),
  model: keyValueModel,
  draw,
  isRead: ({ kind }) => kind === 'get',
  encode: (input) => bytes(JSON.stringify(input)),
  decode: (message) => (JSON.parse(text(message)) as KeyValueOutput | null) ?? undefined,
};
