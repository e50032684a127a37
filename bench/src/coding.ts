/** The benchmark of erasure coding. */
import { runStoreProgram } from './store-program.js';

export const CODING_HELP = 'erasure coding: coding [codec]';

export async function runCoding(args: readonly string[]): Promise<void> {
  const unknown = args.find((part) => part !== 'codec');
  if (unknown !== undefined) throw new Error(`coding has no part ${unknown}; there is codec`);
  await runStoreProgram('coding/codec.js', []);
}
