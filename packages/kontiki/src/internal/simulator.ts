/**
 * The clock, network and disks of the simulator, for the simulator of the object store. Not covered
 * by the compatibility promise.
 *
 * @module kontiki/internal/simulator
 */
export { mix, SeededRandom } from '../common/seeded-random.js';
export { isProgrammingError } from '../testing/sim/behaviours.js';
export { loadDataStreams } from '../testing/sim/data-streams.js';
export { type DiskFaults, type DiskUse, SimDisk } from '../testing/sim/disk/sim-disk.js';
export { SimInode } from '../testing/sim/disk/sim-inode.js';
export { SimFolder, SimTree } from '../testing/sim/disk/sim-tree.js';
export { REAL_WORLD } from '../testing/sim/real-world.js';
export { SimWorld } from '../testing/sim/sim-world.js';
export { SimProcess } from '../testing/sim/time/sim-process.js';
