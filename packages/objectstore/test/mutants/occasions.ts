/**
 * Some mutants are reached in every run, and matter only after certain faults. The search saves the
 * time of running them with the other seeds.
 */
import type { Scenario } from '../sim/scenario.js';
import type { Mutant } from './mutant.js';

const OCCASIONS: readonly (readonly [title: RegExp, fault: RegExp])[] = [
  [/^sync .* formatDisk:/, /^added disk/],
  [/^sync .*disks\.ts.* #open:/, /^disk replaced in use/],
  [/^sync .* recoverCopy:/, /^crash in a database copy/],
  [/^sync .*container-repair\.ts.* #copy:/, /^failed fsync in a copy/],
  [/^rule .*clock( alone| that jumps)/, /^clock step/],
  [/^rule a replica is trimmed/, /flipped bits/],
  [/^rule a start lowers/, /^lower count/],
  [/^rule status does not look/, /^(clock step|full disk|lost machine)/],
];

export function mayShow({ title }: Mutant, { faults }: Scenario): boolean {
  const [, fault] = OCCASIONS.find(([pattern]) => pattern.test(title)) ?? [];
  return fault === undefined || faults.some(({ name }) => fault.test(name));
}
