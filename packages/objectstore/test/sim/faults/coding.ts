/** An operator changes the redundancy policy. Only runs that begin with a code have this fault. */
import type { Redundancy } from '#src/model/redundancy.js';
import { setRedundancy } from '../operator.js';
import { pick } from '../scenario.js';
import type { Fault } from './fault.js';

/** The store refuses those that its nodes or disks cannot hold. */
const POLICIES: readonly Redundancy[] = [
  'replicas',
  'replicas',
  'rs-2-1',
  'rs-2-1',
  'rs-3-1',
  'rs-2-2',
  'rs-3-2',
  'mirror-2',
];

export const POLICY_CHANGE: Fault = {
  name: 'redundancy policy',
  weight: 0,
  async run({ run, random, tell }) {
    tell('the redundancy policy changes');
    await setRedundancy(run, pick(random, POLICIES));
  },
};
