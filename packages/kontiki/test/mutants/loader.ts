/** Module hooks that serve mutated code in place of the built files. */
import type { InitializeHook, LoadHook } from 'node:module';

let codeByUrl: ReadonlyMap<string, string> = new Map();

export const initialize: InitializeHook<ReadonlyMap<string, string>> = (data) => {
  codeByUrl = data;
};

export const load: LoadHook = (url, context, nextLoad) => {
  const source = codeByUrl.get(url);
  if (source === undefined) return nextLoad(url, context);
  return { format: 'module', source, shortCircuit: true };
};
