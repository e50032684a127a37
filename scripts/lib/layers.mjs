/**
 * The layers of `packages/kontiki/src` and what may import what. The import check
 * (`.dependency-cruiser.cjs`), the purity check and the tidy check all read this one list.
 */

/** From the bottom up; an import may point to the own tier or to one below it. */
export const TIERS = [
  ['common'],
  ['config', 'metrics'],
  ['protocol'],
  ['proto'],
  ['core'],
  ['runtime'],
  ['storage'],
  ['statemachine'],
  ['rpc'],
  ['server', 'client'],
  ['typed', 'sqlite', 'testing', 'examples', 'recipes', 'opentelemetry', 'inspect', 'internal'],
  ['cli'],
];

/**
 * The folders of `server/`, from the bottom up; each imports only from those before it. The files
 * directly in `server/`, and the folders that are not listed, come last.
 */
export const SERVER_FOLDERS = [
  'shared',
  'identity',
  'retry-cache',
  'telemetry',
  'apply',
  'datastream',
  'write',
  'read',
  'snapshot',
  'reports',
  'replication',
  'division',
];

/** Where the object store's sources are, and its folders from the bottom up. */
export const STORE_SOURCE = 'packages/objectstore/src';
export const STORE_TIERS = [
  ['model'],
  ['common'],
  ['proto'],
  ['rpc'],
  ['drive'],
  ['db'],
  ['mirror'],
  ['datanode', 'scm', 'om'],
  ['client'],
  ['ozone', 's3', 'console', 'site'],
  ['minio'],
  ['node'],
  ['testing'],
  ['cli'],
];

/** Layers without I/O, clocks, randomness and promises. */
export const PURE_LAYERS = ['common', 'config', 'metrics', 'protocol', 'proto', 'core'];

/** Where the library's sources are, below the root that is checked. */
export const LIBRARY_SOURCE = 'packages/kontiki/src';

/** Tests and their helpers; `npm pack` leaves them out of the package. */
export const TEST_FILE = /\.test(-support)?\.[cm]?[jt]s$/;

/** @param {string} path a path with forward slashes, relative to the checked root */
export function isTestFile(path) {
  return TEST_FILE.test(path);
}

/** Code that a tool writes is checked by being generated again, not by reading it. */
export function isGenerated(path) {
  return /\/(proto|filestore|store|codec)\/gen\//.test(path);
}

/**
 * The layer that a file belongs to, or undefined for files outside the library and for its entry
 * points.
 */
export function layerOf(path) {
  if (!path.startsWith(`${LIBRARY_SOURCE}/`)) {
    return undefined;
  }
  const rest = path.slice(LIBRARY_SOURCE.length + 1);
  const slash = rest.indexOf('/');
  return slash < 0 ? undefined : rest.slice(0, slash);
}
