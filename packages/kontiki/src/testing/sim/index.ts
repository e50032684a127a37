/**
 * The deterministic simulator: runs whole groups in virtual time, with injected faults.
 *
 * `simulate(drawScenario(seed))` runs the scenario of a seed. The result's `failure` is the first
 * violated invariant, or undefined. The same seed always gives the same run (`hash`). To test your
 * own state machine, pass a `Workload` to `simulate`. To see whether a bug in the library would be
 * detected, introduce it and run seeds until one fails: invariants are checked after every event,
 * so no extra test code is needed.
 */
export { CLIENT_WAYS, type ClientHabits, type ClientWay } from './clients/sim-client.js';
export type { DiskSpeed } from './disk/sim-disk.js';
export { FAULTS, type Fault, type FaultContext, type PlannedFault } from './faults/index.js';
export { InvariantViolation } from './invariants/violation.js';
export { KeyValueStateMachine, keyValueWorkload } from './key-value-workload.js';
export { drawScenario, type Scenario } from './scenario.js';
export { shrinkScenario } from './shrink.js';
export { type SimulateOptions, type SimulationResult, simulate } from './simulate.js';
export { drawDiagram } from './timeline/diagram.js';
export { Timeline, type TimelineEntry } from './timeline/timeline.js';
export type { SimMachineContext, Workload } from './workload.js';
