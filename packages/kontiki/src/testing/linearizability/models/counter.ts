import type { Model } from '../model.js';

export type CounterInput =
  | { readonly kind: 'add'; readonly amount: number }
  | { readonly kind: 'read' };

/** A counter with add and read operations; both return the resulting value. */
export function counterModel(initial = 0): Model<number, CounterInput, number> {
  return {
    name: 'counter',
    initial,
    apply: (state, input) => {
      const next = input.kind === 'read' ? state : state + input.amount;
      return { state: next, output: next };
    },
    changesNothing: ({ kind }) => kind === 'read',
    leadsTo: (_input, output) => (output === undefined ? undefined : { state: output }),
    shows: (_input, output) => ({ state: output }),
    describe: (input, output) => {
      const call = input.kind === 'read' ? 'read' : `add(${input.amount})`;
      return `${call} -> ${output ?? 'unknown'}`;
    },
  };
}
