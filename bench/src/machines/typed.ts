import { defineStateMachine } from 'kontiki';

/** The number of keys, which the writes overwrite in turn. */
export const KEY_COUNT = 10_000;

/** Stores values by key, and counts the writes. */
export default defineStateMachine({
  initial: () => ({ writes: 0, values: new Map<number, string>() }),
  commands: {
    put(state, { key, value }: { key: number; value: string }) {
      state.values.set(key, value);
      return ++state.writes;
    },
  },
  queries: { writes: ({ writes }) => writes },
});
