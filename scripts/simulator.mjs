/**
 * Runs a tool of the library's simulator or, with --store, of the object store's.
 *
 *   node scripts/simulator.mjs sim|mutants [--store] [OPTION ...]
 */
const [tool] = process.argv.splice(2, 1);
const at = process.argv.indexOf('--store');
if (at >= 0) process.argv.splice(at, 1);
await import(`../packages/${at >= 0 ? 'objectstore' : 'kontiki'}/build-test/${tool}/main.js`);
