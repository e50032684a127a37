import { DISK_FAULTS } from './disk-faults.js';
import type { Fault } from './fault.js';
import { LIFE } from './life.js';
import { MACHINE_FAULTS } from './machine-faults.js';
import { MISTAKES } from './mistakes.js';
import { MOVE_FAULTS } from './move-faults.js';
import { NETWORK_FAULTS } from './network-faults.js';
import { PROCESS_FAULTS } from './process-faults.js';
import { TIMED_FAULTS } from './timed-faults.js';

/** All faults that the simulator can inject, by name. */
export const FAULTS: Readonly<Record<string, Fault>> = {
  ...NETWORK_FAULTS,
  ...PROCESS_FAULTS,
  ...DISK_FAULTS,
  ...MACHINE_FAULTS,
  ...LIFE,
  ...MISTAKES,
  ...TIMED_FAULTS,
  ...MOVE_FAULTS,
};

export type { Fault, FaultContext, PlannedFault } from './fault.js';
