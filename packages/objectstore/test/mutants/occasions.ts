/**
 * Some mutants matter only after a certain fault, which few seeds draw, and other ones whenever the
 * list of faults changes. The search gives each seed the faults that such a mutant needs instead.
 */
import { drawReplicated, drawScenario, type Scenario } from '../sim/scenario.js';
import { SNAPSHOT_OPERATION, SYNC_OPERATION, TRASH_OPERATION } from '../sim/settings.js';
import type { Mutant } from './mutant.js';

export interface Occasion {
  /** Matches the titles of its mutants. */
  readonly title: RegExp;
  readonly faults: readonly string[];
  /** Between the starts of two faults. */
  readonly gapMs?: number;
  readonly shape?: Partial<Scenario>;
}

const ONE = { founders: 1, joiners: 0, disks: 1 };
const THREE = { founders: 3, joiners: 0, disks: 1 };
const TRASH = { ...ONE, clients: 4, operations: [TRASH_OPERATION] };
const thrice = (fault: string): string[] => [fault, fault, fault];

const CODED = { ...THREE, redundancy: 'rs-2-1', largePercent: 30, containerBlocks: 4 } as const;

const OCCASIONS: readonly Occasion[] = [
  {
    title: /^rule coding: replicas go/,
    faults: thrice('flipped bit in a new shard'),
    shape: CODED,
  },
  {
    title: /^rule coding: shards share/,
    faults: ['restart'],
    shape: { ...CODED, ...ONE, disks: 3 },
  },
  {
    title: /^sync datanode\/coding\//,
    faults: ['crash', 'replaced disk'],
    shape: { ...CODED, redundancy: 'mirror-2', syncWrites: true },
  },
  { title: /^rule coding: |^\w+ \w+\/coding\//, faults: ['failing disk', 'crash'], shape: CODED },
  { title: /^sync .* formatDisk:/, faults: ['added disk'], shape: ONE },
  { title: /^sync .*disks\.ts.* #open:/, faults: ['disk replaced in use'], shape: ONE },
  { title: /^sync .* recoverCopy:/, faults: ['crash in a database copy'], shape: THREE },
  { title: /^sync .*-repair\.ts.* #copy:/, faults: ['failed fsync in a copy'], shape: THREE },
  {
    title: /^sync .* markCorrupt:/,
    faults: ['flipped bit in a database in use'],
    shape: { ...THREE, digestIntervalMs: 3000 },
  },
  {
    title: /^sync .* verify:/,
    faults: thrice('kill after a write'),
    shape: { ...ONE, syncWrites: false, largePercent: 50 },
  },
  {
    title: /^sync .* takeBack:/,
    faults: ['restore of all directories', 'restore of all directories'],
    gapMs: 6000,
    shape: ONE,
  },
  {
    title: /^guard .* compact: container\.row\.state/,
    faults: ['lost logs beside a node that is down'],
    shape: THREE,
  },
  { title: /^rule compaction ignores/, faults: ['failed fsync in a compaction'], shape: THREE },
  {
    title: /^rule (a datanode serves|compaction removes)/,
    faults: thrice('flipped bit in a block'),
    shape: { ...ONE, scrubIntervalMs: 600_000 },
  },
  { title: /^guard .* openRows: mustExist/, faults: ['deleted folder'], shape: THREE },
  {
    title: /^guard .* discardStaged:|^rule a (recovery|restored OM)/,
    faults: ['recovery from one member'],
    shape: ONE,
  },
  { title: /^rule a former member/, faults: ['recovery from one member'], shape: THREE },
  { title: /^rule each restored/, faults: ['restore from the disks'], shape: THREE },
  { title: /^rule a member runs without/, faults: ['deleted log'], shape: THREE },
  { title: /^rule a repair removes/, faults: ['restore from the disks'], shape: ONE },
  { title: /^sync .*container-move/, faults: ['emptied disk'], shape: { ...ONE, disks: 2 } },
  {
    title: /^guard .*container-move/,
    faults: ['failed disk in a move'],
    shape: { ...ONE, disks: 2 },
  },
  { title: /^sync .* #placeOn:/, faults: ['failed fsync of a new folder'], shape: ONE },
  { title: /^rule an old index/, faults: ['restore of a directory'], shape: THREE },
  { title: /^rule the log goes/, faults: ['absent disk'], shape: THREE },
  { title: /^rule a single node believes/, faults: ['clock step'], shape: ONE },
  { title: /^rule the leader trusts/, faults: ['clock step'], shape: THREE },
  {
    title: /^rule status does not/,
    faults: ['clock step'],
    shape: { ...THREE, durationMs: 13_000 },
  },
  {
    title: /^rule a (read accepts|replica of another)/,
    faults: ['restore with repeated ids'],
    shape: THREE,
  },
  {
    title: /^rule a replica is trimmed/,
    faults: ['lower replica count after flipped bits'],
    shape: THREE,
  },
  {
    title: /^rule (a retention|an event)/,
    faults: ['crash'],
    shape: { ...ONE, clients: 4, operations: ['put a locked version', 'delete a locked version'] },
  },
  { title: /^rule the trash ignores a clock/, faults: ['clock step'], shape: TRASH },
  { title: /^rule the trash/, faults: ['freeze'], shape: TRASH },
  {
    title: /^rule hsync/,
    faults: [],
    shape: { ...ONE, syncWrites: true, operations: [SYNC_OPERATION] },
  },
  { title: /^rule snapshots: /, faults: [], shape: { ...ONE, operations: [SNAPSHOT_OPERATION] } },
  { title: /^rule a removed member/, faults: ['removal of a node that returns'], shape: THREE },
  { title: /^rule a clone starts/, faults: ['clone'], shape: ONE },
  {
    title: /^rule a member is removed/,
    faults: ['removal beside a member that is down'],
    shape: THREE,
  },
  { title: /^rule the third datanode/, faults: [], shape: { ...ONE, joiners: 2 } },
  { title: /^rule a start lowers/, faults: ['lower count at a start'], shape: THREE },
];

const FIRST_MS = 2500;
const AFTER_MS = 5000;

export function occasionOf(mutant: Mutant): Occasion | undefined {
  return OCCASIONS.find(({ title }) => title.test(mutant.title));
}

export function scenarioFor(seed: number, occasion: Occasion | undefined): Scenario {
  if (occasion === undefined) return drawScenario(seed);
  const { gapMs = 1000, shape } = occasion;
  const faults = occasion.faults.map((name, n) => ({
    ...{ name, atMs: FIRST_MS + n * gapMs },
    seed: seed * 10 + n,
  }));
  const durationMs = FIRST_MS + (faults.length - 1) * gapMs + AFTER_MS;
  return { ...drawReplicated(seed), durationMs, ...shape, startFaults: [], faults };
}
