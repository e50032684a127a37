import { readdirSync, readFileSync } from 'node:fs';
import * as v from 'valibot';
import { messageOf } from '#src/model/errors.js';
import { parseRedundancy } from '#src/model/redundancy.js';
import { ALL_FAULTS } from './faults/index.js';
import type { Scenario } from './scenario.js';
import { OPERATIONS } from './workload/operations.js';
import { ERRANDS } from './workload/visitors/crowd.js';
import { ALL_DISK_PATHS } from './world/machine.js';

const FOLDER = new URL('./testdata/', import.meta.url);

const from = (least: number) =>
  v.pipe(v.number(), v.safeInteger(), v.minValue(least, `it must be ${least} or more`));
const named = (kind: string, known: readonly { readonly name: string }[]) =>
  v.picklist(
    known.map(({ name }) => name),
    ({ received }) => `there is no ${kind} ${received}`,
  );
const PLANNED = v.array(
  v.object({ name: named('fault', ALL_FAULTS), atMs: from(0), seed: from(0) }),
);

/** Otherwise a mistake in an edited file would look like a violation, or pass unnoticed. */
const SCENARIO = v.strictObject(
  {
    ...{ seed: from(0), founders: from(1), joiners: from(0) },
    disks: v.pipe(from(0), v.maxValue(ALL_DISK_PATHS.length)),
    redundancy: v.optional(v.pipe(v.string(), v.transform(parseRedundancy))),
    hasOnlyDisks: v.optional(v.boolean()),
    upgradeAtMs: v.optional(from(0)),
    ...{ syncWrites: v.boolean(), writesThrough: v.boolean(), isCareless: v.boolean() },
    ...{ containerBlocks: from(1), pipelinesPerNode: from(1), syncUs: from(0) },
    ...{ scrubIntervalMs: from(1), digestIntervalMs: from(1), durationMs: from(0) },
    ...{ backupIntervalMs: v.optional(from(1)), maxPendingChanges: v.optional(from(1)) },
    checkpointMs: v.optional(from(1)),
    isCold: v.optional(v.boolean()),
    lacksLinks: v.optional(v.boolean()),
    hasHosts: v.optional(v.boolean()),
    ...{ largePercent: v.pipe(from(0), v.maxValue(100)), clients: from(0) },
    gatewayThreads: v.optional(from(1)),
    operations: v.array(named('operation', OPERATIONS)),
    visitors: v.optional(
      v.strictObject({
        count: from(2),
        perWave: from(1),
        errands: v.optional(v.array(named('errand', ERRANDS))),
      }),
    ),
    ...{ startFaults: PLANNED, faults: PLANNED },
  },
  ({ expected, received }) => {
    if (expected === 'never') return 'there is no such field';
    return received === 'undefined' ? 'it is missing' : 'it must be an object';
  },
);

export function readScenario(file: string | URL): Scenario {
  try {
    const content = JSON.parse(readFileSync(file, 'utf8').replace(/^\ufeff/, ''));
    const result = v.safeParse(SCENARIO, content);
    if (result.success) return result.output;
    const [issue] = result.issues;
    throw new Error(`${v.getDotPath(issue) ?? 'its content'}: ${issue.message}`);
  } catch (cause) {
    const next = 'Make one with --seed N --save FILE';
    throw new Error(`${file} is no scenario: ${messageOf(cause)}. ${next}`, { cause });
  }
}

/** The scenarios that have found a bug, by their file names. */
export function readCorpus(): Map<string, Scenario> {
  const names = readdirSync(FOLDER).filter((name) => name.endsWith('.json'));
  return new Map(names.sort().map((name) => [name, readScenario(new URL(name, FOLDER))]));
}
