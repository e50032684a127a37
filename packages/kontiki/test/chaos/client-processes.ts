import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { BeginCommand, ChaosHistory, ClientCommand } from './client-process.js';

const PROGRAM = fileURLToPath(new URL('./client-process.js', import.meta.url));

/** Client processes, whose histories are merged. */
export class ClientProcesses {
  readonly #children: readonly ChildProcess[];
  #histories: Promise<ChaosHistory[]> = Promise.resolve([]);

  constructor(count: number) {
    this.#children = Array.from({ length: count }, () =>
      // Histories contain `undefined`, which JSON cannot represent.
      fork(PROGRAM, { serialization: 'advanced' }),
    );
  }

  begin(command: Omit<BeginCommand, 'kind' | 'name'>): void {
    this.#histories = Promise.all(
      this.#children.map((child, i) => {
        this.#send(child, {
          ...command,
          kind: 'begin',
          name: `c${i}`,
          seed: command.seed + 100 * i,
        });
        return historyOf(child);
      }),
    );
    // A failure is reported by `stop`.
    this.#histories.catch(() => undefined);
  }

  /** Stops the clients and returns the merged history. Rejects if a process has died. */
  async stop(): Promise<ChaosHistory> {
    for (const child of this.#children) this.#send(child, { kind: 'stop' });
    return (await this.#histories).flat().sort((a, b) => a.invokedMs - b.invokedMs);
  }

  close(): void {
    for (const child of this.#children) if (child.connected) child.disconnect();
  }

  #send(child: ChildProcess, command: ClientCommand): void {
    if (child.connected) child.send(command);
  }
}

function historyOf(child: ChildProcess): Promise<ChaosHistory> {
  return new Promise((resolve, reject) => {
    const onExit = (code: number | null) =>
      reject(new Error(`a client process ended with ${code}`));
    child.once('exit', onExit);
    child.once('message', (history: ChaosHistory) => {
      child.off('exit', onExit);
      resolve(history);
    });
  });
}
