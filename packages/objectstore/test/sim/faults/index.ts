import { AIMED_FAULTS } from './aimed.js';
import { SECTOR_FAULTS } from './bad-sectors.js';
import { CLUSTER_CHANGES } from './cluster-changes.js';
import { CODING_FAULTS } from './coding.js';
import { COINCIDENCES } from './coincidences.js';
import { COPY_FAULTS } from './copy-faults.js';
import { DATA_MISTAKES } from './data-mistakes.js';
import { DISASTERS } from './disasters.js';
import { DISK_FAULTS } from './disk-faults.js';
import { DRIVE_FAULTS, MIRROR_FAULTS } from './drive-faults.js';
import type { Fault } from './fault.js';
import { FOLDER_FAULTS } from './folder-faults.js';
import { HOST_FAULTS } from './host-faults.js';
import { INCIDENTS } from './incidents.js';
import { CHECKED_LINK_FAULTS, LINK_FAULTS } from './link-faults.js';
import { NETWORK_FAULTS } from './network-faults.js';
import { PACK_FAULTS } from './pack-faults.js';
import { PLANNED_WORK } from './planned-work.js';
import { PROCESS_FAULTS, START_FAULTS } from './process-faults.js';
import { READ_FAULTS } from './read-errors.js';
import { RESTORES } from './restores.js';
import { SITE_FAULTS } from './site-faults.js';
import { THREAD_FAULTS } from './thread-faults.js';
import { UNTIMELY_WORK } from './untimely-work.js';

export { START_FAULTS };

export const FAULTS: readonly Fault[] = [
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...DRIVE_FAULTS,
  ...DATA_MISTAKES,
  ...RESTORES,
  ...CLUSTER_CHANGES,
  ...PLANNED_WORK,
  ...COINCIDENCES,
  ...PACK_FAULTS,
  ...FOLDER_FAULTS,
  ...UNTIMELY_WORK,
  ...INCIDENTS,
  ...DISASTERS,
  ...CODING_FAULTS,
  ...MIRROR_FAULTS,
  ...COPY_FAULTS,
];

const OF_DISKS = /^(\w+ disk|disk replaced in use|flipped bit in a block)$/;

/** Those for nodes without `--dir`. The others act on that directory, or count on its copy. */
export const FAULTS_WITHOUT_DIRECTORY: readonly Fault[] = [
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  ...DRIVE_FAULTS,
  ...CLUSTER_CHANGES,
  ...INCIDENTS,
  ...DISASTERS,
  ...MIRROR_FAULTS,
  ...COPY_FAULTS,
  ...DISK_FAULTS.filter(({ name }) => OF_DISKS.test(name)),
  ...DATA_MISTAKES.filter(({ name }) => name === 'wipe'),
  ...CODING_FAULTS.filter(({ name }) => name.endsWith('a trailer')),
];

/** Faults of threads, hosts, reads, the site's copy, sectors and links, which suit any node. */
export const PART_FAULTS: readonly Fault[] = [
  ...THREAD_FAULTS,
  ...HOST_FAULTS,
  ...READ_FAULTS,
  ...SITE_FAULTS,
  ...SECTOR_FAULTS,
  ...LINK_FAULTS,
  ...CHECKED_LINK_FAULTS,
];

/** All that a scenario may name. */
export const ALL_FAULTS: readonly Fault[] = [
  ...FAULTS,
  ...START_FAULTS,
  ...AIMED_FAULTS,
  ...PART_FAULTS,
];
