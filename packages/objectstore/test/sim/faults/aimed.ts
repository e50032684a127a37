/** Faults that are certain to hit what a test or a mutant needs. No seed draws them. */

import { pick } from '../scenario.js';
import { copiesOf, describeBlock, replicasAmong } from '../workload/copies.js';
import type { Fault, FaultContext } from './fault.js';

const WAIT_MS = 8000;

/** Spares the headers of records, and the bytes of writes that no key uses. */
async function rotCommittedBlock({ run, random, tell }: FaultContext): Promise<void> {
  const committed = () => run.ledger.needed.filter(({ isCommitted }) => isCommitted);
  await run.until(() => run.isHealing || committed().length > 0, WAIT_MS);
  if (committed().length === 0) return;
  const block = pick(random, committed());
  const offset = random.below(block.bytes.length);
  const bit = random.below(8);
  tell(`a bit flips at ${offset} in every replica of ${describeBlock(block)}`);
  for (const { volume, file } of replicasAmong(copiesOf(block, run.volumes))) {
    const start = Buffer.from(file.content).indexOf(block.bytes);
    run.tolerance.harm(volume.owner, [volume], () => file.rot(start + offset, bit), true);
  }
}

export const AIMED_FAULTS: readonly Fault[] = [
  { name: 'flipped bit in a committed block', weight: 0, run: rotCommittedBlock },
];
