import type { Lookups } from '../config/expansion.js';

/**
 * Resolves `${env.NAME}` in configuration values from the environment of this process. Node has no
 * equivalent of Java's system properties.
 */
export const PROCESS_LOOKUPS: Lookups = {
  environmentVariable: (name) => process.env[name],
  processProperty: () => undefined,
};
