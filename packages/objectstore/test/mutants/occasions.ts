/**
 * Some mutants matter only after a certain fault, which few seeds draw, and other ones whenever the
 * list of faults changes. The search gives each seed the faults that such a mutant needs instead.
 */
import {
  CROWDED_EVERY,
  drawFaulty,
  drawReplicated,
  drawScenario,
  type Scenario,
} from '../sim/scenario.js';
import { SNAPSHOT_OPERATION, SYNC_OPERATION, TRASH_OPERATION } from '../sim/settings.js';
import type { Mutant } from './mutant.js';

export interface Occasion {
  /** Matches the titles of its mutants. */
  readonly title: RegExp;
  readonly faults: readonly string[];
  /** When the first fault begins. */
  readonly firstMs?: number;
  /** Between the starts of two faults. */
  readonly gapMs?: number;
  /** From the start of the last fault to the end of all. */
  readonly afterMs?: number;
  readonly shape?: Partial<Scenario>;
  /** Its seeds are the crowded ones among the default seeds, as they are. */
  readonly isCrowded?: true;
}

const ONE = { founders: 1, joiners: 0, disks: 1 };
const THREE = { founders: 3, joiners: 0, disks: 1 };
const TRASH = { ...ONE, clients: 4, operations: [TRASH_OPERATION] };
const thrice = (fault: string): string[] => [fault, fault, fault];

const CODED = { ...THREE, redundancy: 'rs-2-1', largePercent: 30, containerBlocks: 4 } as const;

const BUSY = { clients: 4, operations: ['put', 'overwrite', 'delete', 'delete contended', 'get'] };
/** Containers become empty all the time. */
const CHURN = { clients: 4, containerBlocks: 4, operations: ['overwrite', 'delete contended'] };
const CODED_ONE = { ...CODED, ...ONE, disks: 3 };
const JOINED = { ...ONE, joiners: 2 };

/** The first that matches a title counts. */
const OCCASIONS: readonly Occasion[] = [
  { title: /^rule reply: /, faults: [], isCrowded: true },
  {
    title: /^rule guarantee, (durable promises|committed replies|revisions|.* an append)/,
    faults: [],
    shape: { ...THREE, clients: 6, syncWrites: true, writesThrough: false },
  },
  {
    title: /^rule guarantee, fresh lookups/,
    faults: thrice('slow network'),
    afterMs: 3000,
    shape: { ...THREE, clients: 8, operations: ['overwrite', 'get'], largePercent: 0 },
  },
  { title: /^rule guarantee, counted replicas/, faults: [], afterMs: 8000, shape: CODED },
  {
    title: /^rule guarantee, (verified reads|reported losses)/,
    faults: thrice('flipped bit in a block'),
    shape: { ...ONE, operations: ['put', 'get'], scrubIntervalMs: 600_000 },
  },
  {
    title: /^rule guarantee, right bytes/,
    faults: thrice('flipped bits in replies'),
    shape: { ...ONE, clients: 4, operations: ['put', 'get'] },
  },
  {
    title: /^rule guarantee, (restored rows|.* a status)/,
    faults: ['return to a backup'],
    shape: ONE,
  },
  {
    title: /^rule guarantee, saved rows/,
    faults: [],
    shape: { ...ONE, operations: [SNAPSHOT_OPERATION] },
  },
  {
    title: /^rule a copy claims/,
    faults: thrice('backup'),
    shape: { ...ONE, ...BUSY, maxPendingChanges: 4, syncUs: 30_000 },
  },
  {
    title: /^rule a pending deletion/,
    faults: ['return to an old backup'],
    shape: { ...ONE, containerBlocks: 30 },
  },
  {
    title: /^sync .*database\.ts.* capacity:/,
    faults: [],
    shape: { ...ONE, maxPendingChanges: 4 },
  },
  { title: /^sync .*database\.ts.* #commit:|compact: \(index/, faults: [], shape: ONE },
  {
    title: /^sync .*node-file.* open: fs/,
    faults: [],
    shape: { ...ONE, startFaults: [{ name: 'kill as the identity is stored', atMs: 0, seed: 0 }] },
  },
  { title: /^sync .*scrubber/, faults: thrice('scrub'), shape: ONE },
  { title: /^sync .* setDiskEmptying/, faults: ['emptied disk'], shape: { ...ONE, disks: 2 } },
  {
    title:
      /^rule (a removed pack|compaction trusts a removed|a pack with the only)|compact: index\.get/,
    faults: thrice('deleted pack that is open'),
    shape: { ...ONE, ...BUSY },
  },
  {
    title: /compact: container\.integrity/,
    faults: ['lone start after a failed compaction'],
    afterMs: 8000,
    shape: { ...THREE, ...BUSY },
  },
  {
    title: /^rule a start trusts records/,
    faults: ['kill at a failed fsync'],
    shape: { ...ONE, syncWrites: false, operations: ['put'] },
  },
  {
    title: /^rule a block above 256 KiB/,
    faults: [],
    shape: { ...ONE, syncWrites: true, largePercent: 100, operations: ['put'] },
  },
  {
    title: /^rule a failed fsync is|compact: container\.disk/,
    faults: ['failed disk in a compaction'],
    afterMs: 8000,
    shape: { ...THREE, ...BUSY },
  },
  {
    title: /^sync .* adoptRecords:/,
    faults: [
      'flipped bits on a node that is away',
      'flipped bits on a node that is away',
      'failed disk in a compaction',
      'failed disk in a compaction',
    ],
    gapMs: 1200,
    afterMs: 7000,
    shape: { ...THREE, joiners: 1, containerBlocks: 30, scrubIntervalMs: 600_000, largePercent: 2 },
  },
  {
    title: / recordCorruption:/,
    faults: ['flipped bits on a node that is away'],
    afterMs: 9000,
    shape: { ...THREE, ...BUSY, containerBlocks: 30, scrubIntervalMs: 600_000 },
  },
  {
    title: /compact: container\.row\.state === 'open'/,
    faults: ['lost logs in a compaction'],
    shape: { ...THREE, ...BUSY, containerBlocks: 30 },
  },
  {
    title: /#removeConfirmed: !this|^rule (an old index|a start removes any)/,
    faults: ['meddling in a move'],
    shape: { ...ONE, disks: 2, containerBlocks: 4 },
  },
  {
    title: /^rule a replaced folder goes|^guard .* remove(Replaced)?:/,
    faults: ['flipped bits in a replacement'],
    afterMs: 8000,
    shape: { ...CODED_ONE, redundancy: 'mirror-2', scrubIntervalMs: 600_000 },
  },
  {
    title: /^rule a repair deletes bytes/,
    faults: ['disk that misses a conversion'],
    shape: CODED_ONE,
  },
  {
    title: /^rule a block is denied/,
    faults: ['repair beside copied folders'],
    shape: { ...ONE, disks: 2, containerBlocks: 4 },
  },
  {
    title: /^rule a log goes for a seal/,
    faults: ['late return without a disk'],
    afterMs: 14_000,
    shape: { ...THREE, disks: 2 },
  },
  {
    title: /^rule the replicas of deleted/,
    faults: ['freeze at a deletion'],
    shape: { ...THREE, ...CHURN },
  },
  {
    title: /^rule coding: a build ignores/,
    faults: [...thrice('flipped bit in a block'), 'return of a disk during a repair'],
    gapMs: 10,
    shape: { ...CODED_ONE, largePercent: 0, scrubIntervalMs: 600_000, operations: ['put'] },
  },
  { title: /^rule coding: a frozen/, faults: ['freeze at a deletion'], shape: CODED },
  {
    title: /^rule a repair does not wait/,
    faults: ['repair after a start'],
    shape: { ...THREE, ...BUSY },
  },
  {
    title: /^rule a key that has returned/,
    faults: ['return of a disk during a repair'],
    shape: { ...ONE, disks: 2 },
  },
  {
    title: /^rule a removal ends/,
    faults: ['restart during a removal'],
    shape: { ...THREE, joiners: 1 },
  },
  { title: /#prune:/, faults: ['backups beside a full disk'], shape: { ...ONE, disks: 2 } },
  { title: /^rule a start asks only/, faults: ['return to a backup'], firstMs: 0, shape: JOINED },
  {
    title: /^rule a move leaves out/,
    faults: ['move just after the joins'],
    firstMs: 0,
    shape: { ...JOINED, clients: 8, operations: ['put'] },
  },
  {
    title: /^rule fsck names no lost part/,
    faults: ['return to an old backup'],
    shape: {
      ...ONE,
      clients: 4,
      containerBlocks: 4,
      operations: ['put in parts', 'delete', 'delete contended'],
    },
  },
  {
    title: /obstacleToDeletion: row\.needs|counts as empty/,
    faults: ['crash', 'replaced disk', 'crash'],
    shape: { ...CODED, ...CHURN, largePercent: 50 },
  },
  {
    title: /obstacleToDeletion: all.*'open'/,
    faults: [],
    shape: { ...CODED, ...CHURN, largePercent: 50 },
  },
  {
    title: /obstacleToDeletion: !intact/,
    faults: ['flipped bit in a block', 'replaced disk'],
    shape: { ...ONE, ...CHURN, containerBlocks: 30, scrubIntervalMs: 4000 },
  },
  {
    title: /obstacleToDeletion: (all|writing|!view)/,
    faults: thrice('crash'),
    shape: { ...THREE, ...CHURN },
  },
  {
    title: /chooseSurvivors/,
    faults: ['lower replica count after flipped bits'],
    shape: THREE,
  },
  {
    title: /^rule coding: a node takes/,
    faults: ['flipped bits on a node that is away', 'crash'],
    afterMs: 8000,
    shape: CODED,
  },
  {
    title: /^rule coding: a shard is built from too few/,
    faults: ['replaced disk', 'lost sources of a build'],
    gapMs: 0,
    shape: CODED,
  },
  {
    title: /^rule coding: too few shards/,
    faults: ['replaced disk', 'replaced disk'],
    gapMs: 0,
    shape: { ...CODED_ONE, largePercent: 10 },
  },
  {
    title: /^rule coding: former shards/,
    faults: ['flipped bit in a new replica'],
    shape: CODED_ONE,
  },
  {
    title: /^rule coding: a restored SCM/,
    faults: ['return to an old backup'],
    shape: { ...CODED, largePercent: 0 },
  },
  {
    title: /^rule coding: shards are never/,
    faults: ['restore of one node'],
    shape: { ...CODED, largePercent: 100, containerBlocks: 30, operations: ['put', 'get'] },
  },
  {
    title: /^rule coding: a block that a build/,
    faults: thrice('flipped bit in a block'),
    shape: { ...CODED, ...BUSY, scrubIntervalMs: 4000, containerBlocks: 10 },
  },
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
    title: /^sync datanode\/coding\/|^sync .* makeDurable:/,
    faults: ['crash', 'replaced disk'],
    shape: { ...CODED, redundancy: 'mirror-2', syncWrites: true },
  },
  { title: /^rule coding: |^\w+ \w+\/coding\//, faults: ['failing disk', 'crash'], shape: CODED },
  {
    title: /#seal: (directory|index\.flush)/,
    faults: ['crash in the close of a pipeline'],
    afterMs: 8000,
    shape: THREE,
  },
  {
    title: /^rule a write is repeated/,
    faults: thrice('failed disk in a compaction'),
    gapMs: 2500,
    afterMs: 8000,
    shape: { ...ONE, ...BUSY, containerBlocks: 30, syncWrites: true },
  },
  { title: /^rule safe-to-stop/, faults: ['replica count'], afterMs: 10_000, shape: THREE },
  { title: /^sync .* formatDisk:/, faults: ['added disk'], shape: ONE },
  { title: /^sync .*disks\.ts.* #open:/, faults: ['disk replaced in use'], shape: ONE },
  { title: /^sync .* recoverCopy:/, faults: ['crash in a database copy'], shape: THREE },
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
    title: /^guard .* compact: container\.hasLostLog/,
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
  { title: /^sync .* #list:/, faults: ['failed fsync of a new folder'], shape: ONE },
  {
    title: /^sync .* #putSmallFile:/,
    faults: thrice('kill after a write'),
    shape: { ...ONE, ...BUSY, syncWrites: false },
  },
  {
    title: /^rule inline bytes are taken/,
    faults: ['join'],
    firstMs: 0,
    afterMs: 14_000,
    shape: ONE,
  },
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
    title: /^rule (a retention|an event|guarantee, (retentions|event queues))/,
    faults: ['crash'],
    shape: { ...ONE, clients: 4, operations: ['put a locked version', 'delete a locked version'] },
  },
  {
    title: /^rule rebuild: a cleanup removes/,
    faults: ['restore of all directories'],
    shape: { ...ONE, ...BUSY },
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
  if (occasion === undefined) return drawFaulty(seed);
  if (occasion.isCrowded) return drawScenario(seed * CROWDED_EVERY);
  const { firstMs = FIRST_MS, gapMs = 1000, afterMs = AFTER_MS, shape } = occasion;
  const faults = occasion.faults.map((name, n) => ({
    ...{ name, atMs: firstMs + n * gapMs },
    seed: seed * 10 + n,
  }));
  const durationMs = firstMs + (faults.length - 1) * gapMs + afterMs;
  const startFaults = (shape?.startFaults ?? []).map((fault) => ({ ...fault, seed }));
  return { ...drawReplicated(seed), durationMs, ...shape, startFaults, faults };
}
