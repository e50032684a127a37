import assert from 'node:assert/strict';
import { scripted } from './scripted.js';

scripted(
  'a drive that comes and goes while objects are deleted leaves nothing for an operator (O-13b)',
  { nodes: 1, disks: 4, hasOnlyDisks: true, redundancy: 'rs-2-2' },
  async ({ run, objects }, node) => {
    await node.start();
    const drive = node.machine.disks[3];
    const fail = () => drive.faults.add(() => 'EIO');
    for (const step of ['remove', 'mkdir']) {
      const watch = ({ operation, path }) =>
        operation === step && /^.containers/.test(path) && fail();
      await objects.fill(`${step}-before`, 3);
      fail();
      await objects.fill(`${step}-during`, 3);
      await run.sleep(3000);
      drive.faults.clear();
      drive.watchers.add(watch);
      await run.sleep(20_000);
      await objects.delete(step);
      await run.sleep(20_000);
      if (step === 'mkdir') await node.stop().then(() => node.start());
      drive.watchers.delete(watch);
      drive.faults.clear();
      await run.sleep(30_000);
      assert.deepEqual((await node.store.admin.status()).findings, []);
    }
    await objects.verify();
  },
);
