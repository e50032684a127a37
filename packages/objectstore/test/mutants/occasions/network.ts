/** The occasions for the mutants of the rules for nodes that fail in part. */
import { type Occasion, THREE } from './occasion.js';

const FAULTS: readonly (readonly [RegExp, string])[] = [
  [/^rule network: a leader that/, 'firewall'],
  [/^rule network: a node serves/, 'exchanged names'],
  [/^rule network: a silent/, 'forgotten connections'],
  [/^rule network: a stream waits/, 'slow links'],
  [/^rule network: no probe/, 'small MTU'],
];

export const NETWORK_OCCASIONS: readonly Occasion[] = FAULTS.map(([title, fault]) => ({
  title,
  faults: [`${fault} alone`],
  shape: THREE,
}));
