/** The end of `kontiki demo --console`: the servers keep running, with a little traffic. */
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftClient } from '../../client/index.js';
import { COUNTER_GROUP_ID, INCREMENT } from '../../examples/counter/index.js';
import { createGroup } from '../../protocol/group.js';
import type { RestartableServer } from '../../testing/process/index.js';
import { CliError, lineOf } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import type { Cluster } from './cluster.js';

/** Not a dependency, so the name is no literal that tools would follow. */
const PACKAGE: string = 'kontiki-console';
const RESTART_AFTER_MS = 15_000;
const WRITE_PAUSE_MS = 40;

/** What the demo uses of that package. */
export interface ConsolePackage {
  startRaftConsole(options: object): Promise<AsyncDisposable & { readonly loginUrl: string }>;
}

export async function loadConsole(): Promise<ConsolePackage> {
  try {
    return await import(PACKAGE);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ERR_MODULE_NOT_FOUND') throw cause;
    const next = `run \`npm install ${PACKAGE}\`, or in a clone \`npm run build\``;
    throw new CliError(`--console needs the package ${PACKAGE}: ${next}`, undefined, { cause });
  }
}

/** Serves the console, and restarts servers that are killed, until `stopped` settles. */
export async function serveConsole(
  { startRaftConsole }: ConsolePackage,
  { peers, servers, tls: own }: Cluster,
  io: ConsoleIo,
  stopped: Promise<unknown>,
): Promise<void> {
  const tls = { default: own };
  await using running = await startRaftConsole({ peers, tls, allowChanges: true });
  await using client = RaftClient.create({ group: createGroup(COUNTER_GROUP_ID, peers), tls });
  const killLine = ({ process, id }: RestartableServer) => `  kill -9 ${process.pid}    # ${id}\n`;
  io.out.write(
    `\nThe servers are still running. This link opens the console:\n\n  ${running.loginUrl}\n\n` +
      `Kill a server and watch the recovery. It restarts after ${RESTART_AFTER_MS / 1000} s.\n` +
      `${servers.map(killLine).join('')}Ctrl-C stops the servers and deletes their data.\n`,
  );
  const stopping = new AbortController();
  const { signal } = stopping;
  const report = (error: unknown): void => {
    if (!signal.aborted) io.err.write(`${lineOf(error)}\n`);
  };
  const restart = async (server: RestartableServer): Promise<void> => {
    await sleep(RESTART_AFTER_MS, undefined, { signal });
    await server.start();
    io.out.write(`A server is running again:\n${killLine(server)}`);
  };
  for (const server of servers) server.onUnexpectedExit = () => void restart(server).catch(report);
  const write = async (): Promise<void> => {
    while (!signal.aborted) {
      await client.io().send(INCREMENT, { signal });
      await sleep(WRITE_PAUSE_MS, undefined, { signal });
    }
  };
  write().catch(report);
  await stopped.finally(() => stopping.abort());
}
