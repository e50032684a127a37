import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import { createConfiguration } from '../../protocol/configuration.js';
import { parsePeers } from '../../protocol/peer-syntax.js';
import { MemoryFileSystem } from '../memory-file-system.test-support.js';
import { readConfigurationFile, writeConfigurationFile } from './raft-meta-conf.js';

test('no flipped bit in raft-meta.conf gives another configuration', async () => {
  const fs = new MemoryFileSystem();
  const read = async () => (await readConfigurationFile(fs, '/', NULL_LOGGER))?.configuration;
  const voters = parsePeers('n0:a:1,n1:b:2,n2:c:3');
  const configuration = createConfiguration({ voters, listeners: [] }, undefined, 7);
  await writeConfigurationFile(fs, '/', configuration, NULL_LOGGER);
  const [intact, content] = [await read(), await fs.readFile('/raft-meta.conf')];
  assert.equal(intact?.index, 7);
  for (let bit = 0; bit < 8 * content.length; bit++) {
    fs.setFile('/raft-meta.conf', content.with(bit >> 3, content[bit >> 3]! ^ (1 << (bit & 7))));
    assert.deepEqual((await read()) ?? intact, intact, `bit ${bit}`);
  }
});
