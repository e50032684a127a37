/** What an operator is told about a full or read-only disk. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, defineStateMachine, NULL_LOGGER, startNode } from '#src/index.js';
import { nodeFileSystem, type VirtualFileSystem } from '#src/runtime/index.js';
import { eventually, findFreePorts } from '#src/testing/index.js';

const counter = defineStateMachine({
  initial: () => ({ count: 0 }),
  commands: { next: (state) => ++state.count },
});

/** Replaces some methods of an object. */
function overriding<T extends object>(target: T, methods: Partial<T>): T {
  const get = (_: T, name: string | symbol) => {
    const value: unknown = Reflect.get(methods, name) ?? Reflect.get(target, name);
    return typeof value === 'function' ? value.bind(target) : value;
  };
  return new Proxy(target, { get });
}

const CASES = [
  ['ENOSPC', 'is full: free space'],
  ['EROFS', 'is read-only: check it'],
] as const;

for (const [code, advice] of CASES) {
  test(`${code} is reported with the folder and the next step`, async (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'kontiki-disk-'));
    t.after(() => rmSync(dir, { recursive: true, force: true }));
    let isBroken = false;
    const write = async <T>(action: () => Promise<T>): Promise<T> => {
      if (isBroken) throw Object.assign(new Error(code), { code });
      return action();
    };
    const real = nodeFileSystem();
    const fileSystem = overriding<VirtualFileSystem>(real, {
      isWritable: async () => !(isBroken && code === 'EROFS'),
      tryLock: (...args) => write(() => real.tryLock(...args)),
      mkdir: async (path, options) => {
        if (!(await real.exists(path))) await write(() => real.mkdir(path, options));
      },
      open: async (...args) => {
        const file = await real.open(...args);
        return overriding(file, { writev: (...parts) => write(() => file.writev(...parts)) });
      },
    });
    const peers = `n0:127.0.0.1:${(await findFreePorts(1))[0]}`;
    const start = () =>
      startNode(counter, { id: 'n0', peers, dir, fileSystem, logger: NULL_LOGGER });
    const isExplained = ({ message }: Error) => {
      assert.ok(message.includes(`the disk of ${dir}`) && message.includes(advice), message);
      return message.endsWith('then start the server again');
    };
    {
      await using node = await start();
      await using client = await connect(counter, node.address);
      await client.next();
      isBroken = true;
      const refused = assert.rejects(client.next());
      assert.ok(isExplained(await eventually('the failure', () => node.failure)));
      await Promise.all([client.close(), refused]);
    }
    await assert.rejects(async () => (await start()).close(), isExplained);
  });
}
