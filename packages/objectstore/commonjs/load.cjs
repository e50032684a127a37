// For test runners whose `require` is their own and cannot load an ES module, such as Jest's.
// Node's own `require` never comes here: the package's `exports` give it the ES module.
'use strict';
const { runInThisContext } = require('node:vm');

/**
 * Loads an ES module of this package with Node's `require`, outside of the runner's sandbox. The
 * store thus has real timers while a test has fake ones, and is loaded once for all test files.
 *
 * @param {string} path relative to this file
 * @returns {Record<string, unknown>} a copy of its exports, which a test may replace with spies
 */
module.exports = function load(path) {
  // The runner replaces `process` and `node:module` in its sandbox.
  const { createRequire } = runInThisContext('process').getBuiltinModule('node:module');
  const loaded = { ...createRequire(__filename)(path) };
  return Object.defineProperty(loaded, '__esModule', { value: true });
};
