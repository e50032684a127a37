/** Runs `server` and `import-minio` as processes, on the drives `d1` to `d4` of a folder. */
import type { TestContext } from 'node:test';
import { VARIABLES } from '../../minio/test/content.test-support.js';
import { reservePorts } from '../../node/ports.js';
import { shellIn, type Variables } from '../../s3/test/clients/programs.test-support.js';
import { COMMAND_PATH } from '../../testing/node-process.js';

export async function commandsIn(t: TestContext, folder: string) {
  const { port, release } = await reservePorts();
  t.after(release);
  const { sh, start } = shellIn(folder, { COMMAND_PATH, ...VARIABLES, KONTIKI_IMPORT_MINIO: 'on' });
  const address = `127.0.0.1:${port + 8}`;
  const server = `server 'd{1...4}' --port ${port} --address ${address}`;
  /** Resolves to all output, and then the exit status. */
  const run = (words: string, env?: Variables) =>
    sh(`set +e; node "$COMMAND_PATH" ${words} 2>&1; echo "status $?"`, env);
  return {
    url: `http://${address}`,
    run,
    client: (words: string) => run(`${words} --node 127.0.0.1:${port}`),
    /** Resolves when the node is ready, and rejects with its output if it ends before. */
    async serve(env: Variables = {}, flags = '') {
      const node = start(`node "$COMMAND_PATH" ${server} ${flags}`, env);
      t.after(node.stop);
      await node.until(() => node.output().includes('The object store is ready.'));
      return { ...node, [Symbol.asyncDispose]: node.stop };
    },
  };
}
