import type { Model } from '../model.js';

export type RegisterInput<Value> =
  | { readonly kind: 'write'; readonly value: Value }
  | { readonly kind: 'read' };

/** A single read/write register. A write returns nothing. */
export function registerModel<Value extends string | number | boolean | null>(
  initial: Value,
): Model<Value, RegisterInput<Value>, Value | undefined> {
  return {
    name: 'register',
    initial,
    apply: (state, input) =>
      input.kind === 'read' ? { state, output: state } : { state: input.value, output: undefined },
    changesNothing: ({ kind }) => kind === 'read',
    leadsTo: (input) =>
      input.kind === 'write' ? { state: input.value, isBlind: true } : undefined,
    shows: (_input, output) => (output === undefined ? undefined : { state: output }),
    describe: (input, output) =>
      input.kind === 'read' ? `read -> ${output}` : `write(${input.value})`,
  };
}
