/**
 * The scale benchmark needs the SCM's internals, so its program lies in the object store's package.
 */
import { runStoreProgram } from './store-program.js';

export const SCALE_HELP =
  'the SCM with simulated datanodes: scale [--nodes N] [--replicas N]; one real node: --keys N';

export async function runScale(args: readonly string[]): Promise<void> {
  await runStoreProgram('scale/main.js', args);
}
