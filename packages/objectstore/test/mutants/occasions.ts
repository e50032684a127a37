/**
 * Some mutants matter only after a certain fault, which few seeds draw, and other ones whenever the
 * list of faults changes. The search gives each seed the faults that such a mutant needs instead.
 * The occasions are listed by subject in `occasions/`.
 */

import { drawCrowded, drawFaulty, drawReplicated, type Scenario } from '../sim/scenario.js';
import type { Mutant } from './mutant.js';
import { CODING_OCCASIONS } from './occasions/coding.js';
import { DISK_OCCASIONS } from './occasions/disks.js';
import { GUARANTEE_OCCASIONS } from './occasions/guarantees.js';
import { MIRROR_OCCASIONS } from './occasions/mirror.js';
import { NETWORK_OCCASIONS } from './occasions/network.js';
import { NODE_OCCASIONS } from './occasions/nodes.js';
import type { Occasion } from './occasions/occasion.js';
import { OM_OCCASIONS } from './occasions/om.js';
import { PACK_OCCASIONS } from './occasions/packs.js';
import { RECOVERY_OCCASIONS } from './occasions/recovery.js';
import { SCM_OCCASIONS } from './occasions/scm.js';

/** The first that matches a title counts. */
const OCCASIONS: readonly Occasion[] = [
  ...GUARANTEE_OCCASIONS,
  ...NETWORK_OCCASIONS,
  ...MIRROR_OCCASIONS,
  ...PACK_OCCASIONS,
  ...DISK_OCCASIONS,
  ...SCM_OCCASIONS,
  ...CODING_OCCASIONS,
  ...RECOVERY_OCCASIONS,
  ...NODE_OCCASIONS,
  ...OM_OCCASIONS,
];

const FIRST_MS = 2500;
const AFTER_MS = 5000;

export function occasionOf(mutant: Mutant): Occasion | undefined {
  return OCCASIONS.find(({ title }) => title.test(mutant.title));
}

export function scenarioFor(seed: number, occasion: Occasion | undefined): Scenario {
  if (occasion === undefined) return drawFaulty(seed);
  if (occasion.isCrowded) return { ...drawCrowded(seed), ...occasion.shape };
  const { firstMs = FIRST_MS, gapMs = 1000, afterMs = AFTER_MS, shape } = occasion;
  const faults = occasion.faults.map((name, n) => ({
    ...{ name, atMs: firstMs + n * gapMs },
    seed: seed * 10 + n,
  }));
  const durationMs = firstMs + (faults.length - 1) * gapMs + afterMs;
  const startFaults = (shape?.startFaults ?? []).map((fault) => ({ ...fault, seed }));
  return { ...drawReplicated(seed), durationMs, ...shape, startFaults, faults };
}
