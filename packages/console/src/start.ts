import { randomBytes } from 'node:crypto';
import { InvalidArgumentError } from 'kontiki';
import type { RaftConsoleOptions, StoreConsoleOptions } from './options.js';
import { listen, type RunningConsole } from './server/listen.js';

export interface RaftConsole extends RunningConsole {
  readonly token: string;
  /** `url` with the token in its fragment, which browsers do not send. */
  readonly loginUrl: string;
}

/** Watches a cluster of Kontiki or Ratis servers, and serves the console for it. */
export async function startRaftConsole(options: RaftConsoleOptions): Promise<RaftConsole> {
  const { token = randomBytes(24).toString('base64url') } = options;
  if (!/^[!-~]{16,256}$/.test(token)) {
    throw new InvalidArgumentError(
      'the token must have 16 to 256 printable ASCII characters and no space: choose another',
    );
  }
  const { Monitor } = await import('./raft/monitor.js');
  const { raftApp } = await import('./raft/routes.js');
  const monitor = new Monitor(options);
  try {
    const app = raftApp(monitor, { ...options, token });
    const server = await listen(options, () => Promise.resolve(app));
    monitor.start();
    const close = async (): Promise<void> => {
      await Promise.all([server.close(), monitor.close()]);
    };
    const loginUrl = `${server.url}/#token=${encodeURIComponent(token)}`;
    return { ...server, token, loginUrl, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await monitor.close();
    throw error;
  }
}

/** Serves the console for an object store. Until the first request it only listens. */
export function startStoreConsole(options: StoreConsoleOptions): Promise<RunningConsole> {
  return listen(options, async () => (await import('./store/routes.js')).storeApp(options));
}
