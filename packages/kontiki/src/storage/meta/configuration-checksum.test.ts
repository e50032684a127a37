import assert from 'node:assert/strict';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import { createConfiguration } from '../../protocol/configuration.js';
import { parsePeers } from '../../protocol/peer-syntax.js';
import { nodeFileSystem } from '../../runtime/index.js';
import { inspectStorage, moveGroup, recoverGroup } from '../../server/offline/index.js';
import { TEST_DATA, temporaryFolder } from '../log.test-support.js';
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

test('after a purge, a corrupt raft-meta.conf stops the start until a recovery', async (t) => {
  const [root, fs] = [await temporaryFolder(t), nodeFileSystem()];
  const group = 'java-server/closed-cleanly/02511d47-d67c-49a3-9011-abb3109a44c1';
  await cp(join(TEST_DATA, group), root, { recursive: true });
  const [current, path] = [join(root, 'current'), join(root, 'current/raft-meta.conf')];
  const { configuration } = (await readConfigurationFile(fs, current, NULL_LOGGER))!;
  await writeConfigurationFile(fs, current, configuration, NULL_LOGGER);
  await moveGroup(root, parsePeers(`${configuration.cur.voters[0]!.id}:moved:1`), { fs });
  assert.deepEqual((await inspectStorage(root, { fs })).problems, []);
  await writeFile(path, (await readFile(path, 'latin1')).replace('moved', 'mowed'), 'latin1');
  const { canStart, problems } = await inspectStorage(root, { fs });
  assert.equal(canStart, false);
  assert.match(problems.join(), /raft-meta\.conf is corrupt: .*purged log/);
  await recoverGroup(root, parsePeers('n0:a:1'), { fs, logger: NULL_LOGGER, nowText: 'now' });
  const after = await inspectStorage(root, { fs });
  assert.deepEqual([after.canStart, after.configuration?.cur.voters[0]?.address], [true, 'a:1']);
});
