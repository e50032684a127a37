/** The occasions for the mutants of the databases of a node, its start and its membership. */
import { JOINED, type Occasion, ONE, THREE } from './occasion.js';

export const NODE_OCCASIONS: readonly Occasion[] = [
  {
    title: /^sync .*database\.ts.* capacity:/,
    faults: [],
    shape: { ...ONE, maxPendingChanges: 4 },
  },
  {
    title: /^sync .*node-file.* open: fs|^sync .* syncPath:/,
    faults: [],
    shape: { ...ONE, startFaults: [{ name: 'kill as the identity is stored', atMs: 0, seed: 0 }] },
  },
  {
    title: /^rule a removal ends/,
    faults: ['restart during a removal'],
    shape: { ...THREE, joiners: 1 },
  },
  {
    title: /^rule a move leaves out/,
    faults: ['move just after the joins'],
    firstMs: 0,
    shape: { ...JOINED, clients: 8, operations: ['put'] },
  },
  {
    title: /^sync .* markCorrupt:/,
    faults: ['flipped bit in a database in use'],
    shape: { ...THREE, digestIntervalMs: 3000 },
  },
  { title: /^guard .* openRows: mustExist/, faults: ['deleted folder'], shape: THREE },
  { title: /^rule a member runs without/, faults: ['deleted log'], shape: THREE },
  { title: /^rule a removed member/, faults: ['removal of a node that returns'], shape: THREE },
  { title: /^rule a clone starts/, faults: ['clone'], shape: ONE },
  {
    title: /^rule a member is removed/,
    faults: ['removal beside a member that is down'],
    shape: THREE,
  },
];
