/** Follows the store's guides for a cluster. The pages check their own output. */
import { test } from 'node:test';
import { followPage } from './lib/shell-page.mjs';

const GUIDES = [
  'objectstore/three-machines.md',
  'objectstore/upgrades.md',
  'objectstore/lost-node.md',
  'objectstore/lost-metadata.md',
  'objectstore/growing.md',
];

test('three machines are restarted, lose a node and their metadata, and grow', (t) =>
  followPage(t, GUIDES));
