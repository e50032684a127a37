import type { Model } from '../model.js';

export type KeyValueInput =
  | { readonly kind: 'get'; readonly key: string }
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  | { readonly kind: 'delete'; readonly key: string }
  /** Writes `value` if the key's value is `expected` (undefined for an absent key). */
  | {
      readonly kind: 'compareAndSet';
      readonly key: string;
      readonly expected: string | undefined;
      readonly value: string;
    };

/**
 * The output: for a get the value, for a put nothing, for a delete whether the key existed, and for
 * a compare-and-set whether it wrote.
 */
export type KeyValueOutput = string | boolean | undefined;

export type Value = string | undefined;

function callOf(input: KeyValueInput): string {
  const key = JSON.stringify(input.key);
  switch (input.kind) {
    case 'put':
      return `put(${key}, ${JSON.stringify(input.value)})`;
    case 'compareAndSet': {
      const { expected = null, value } = input;
      return `compareAndSet(${key}, ${JSON.stringify(expected)}, ${JSON.stringify(value)})`;
    }
    default:
      return `${input.kind}(${key})`;
  }
}

/** A map from keys to strings. Each key is checked separately. */
export const keyValueModel: Model<Value, KeyValueInput, KeyValueOutput> = {
  name: 'key-value',
  initial: undefined,
  apply: (state, input) => {
    switch (input.kind) {
      case 'get':
        return { state, output: state };
      case 'put':
        return { state: input.value, output: undefined };
      case 'delete':
        return { state: undefined, output: state !== undefined };
      case 'compareAndSet':
        return state === input.expected
          ? { state: input.value, output: true }
          : { state, output: false };
    }
  },
  changesNothing: ({ kind }, output) => kind === 'get' || output === false,
  leadsTo: (input) => {
    if (input.kind === 'get') return undefined;
    if (input.kind === 'delete') return { state: undefined };
    return { state: input.value, isBlind: input.kind === 'put' };
  },
  shows: ({ kind }, output) =>
    kind === 'get' && typeof output !== 'boolean' ? { state: output } : undefined,
  partition: ({ key }) => key,
  describe: (input, output) => {
    const answers = input.kind !== 'put';
    return answers ? `${callOf(input)} -> ${JSON.stringify(output ?? null)}` : callOf(input);
  },
};
