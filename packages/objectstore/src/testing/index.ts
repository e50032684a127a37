/**
 * Clusters of real node processes, for tests of failures. For a store in the test's own process,
 * see `startObjectStore`.
 *
 * @module kontiki-objectstore/testing
 */
export { COMMAND_PATH, NodeProcess, type NodeProcessOptions } from './node-process.js';
export { StoreCluster, type StoreClusterOptions } from './process-cluster.js';
