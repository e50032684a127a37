import type { Lookups } from '../config/expansion.js';

/**
 * Where `${env.NAME}` in a configuration value is looked up: the environment of this process. Node
 * has no other settings of a process.
 */
export const PROCESS_LOOKUPS: Lookups = {
  environmentVariable: (name) => process.env[name],
  processProperty: () => undefined,
};
