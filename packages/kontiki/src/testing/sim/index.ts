/**
 * The simulator: whole groups in virtual time, with everything going wrong that can.
 *
 * `simulate(drawScenario(seed))` runs what a seed stands for and gives a result with `failure`, the
 * first invariant that was broken, or undefined. The same seed gives the same run (`hash`). To test
 * a state machine of your own, hand `simulate` a `Workload`. To plant a fault in the library, plant
 * it and run seeds until one fails: every event is checked, and nothing else needs to be written.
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
