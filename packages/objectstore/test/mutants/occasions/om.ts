/** The occasions for the mutants of the keys of the OM, and its clock. */
import { SNAPSHOT_OPERATION, SYNC_OPERATION, TRASH_OPERATION } from '../../sim/settings.js';
import { type Occasion, ONE, THREE, thrice } from './occasion.js';

const TRASH = { ...ONE, clients: 4, operations: [TRASH_OPERATION] };

const GROUPS = { clients: 3, operations: ['put several at once', 'get'] };

export const OM_OCCASIONS: readonly Occasion[] = [
  {
    title: /^rule inline bytes are taken/,
    faults: ['join'],
    firstMs: 0,
    afterMs: 14_000,
    shape: ONE,
  },
  {
    title: /^rule groups: a group that is slow/,
    faults: thrice('leader lost within a group'),
    shape: { ...THREE, ...GROUPS },
  },
  { title: /^rule groups: /, faults: [], shape: { ...ONE, ...GROUPS } },
  {
    title: /^rule a commit does not confirm/,
    faults: [],
    shape: { ...ONE, operations: ['put without the right'] },
  },
  { title: /^rule a single node believes/, faults: ['clock step'], shape: ONE },
  { title: /^rule the leader trusts/, faults: ['clock step'], shape: THREE },
  {
    title: /^rule status does not/,
    faults: ['clock step'],
    shape: { ...THREE, durationMs: 13_000 },
  },
  {
    title: /^rule (a retention|an event|guarantee, (retentions|event queues))/,
    faults: ['crash'],
    shape: { ...ONE, clients: 4, operations: ['put a locked version', 'delete a locked version'] },
  },
  {
    title: /^rule guarantee, imports/,
    faults: ['crash'],
    shape: { ...ONE, operations: ['import a bucket'] },
  },
  { title: /^rule the trash ignores a clock/, faults: ['clock step'], shape: TRASH },
  { title: /^rule the trash/, faults: ['freeze'], shape: TRASH },
  {
    title: /^rule hsync/,
    faults: [],
    shape: { ...ONE, syncWrites: true, operations: [SYNC_OPERATION] },
  },
  { title: /^rule snapshots: /, faults: [], shape: { ...ONE, operations: [SNAPSHOT_OPERATION] } },
];
