/** The entry point of the launcher. See `launcher.ts`. */
import type { Socket } from 'node:net';
import type { Order, Report } from './launcher.js';
import { ignoreSignals, spawnHost } from './spawn.js';

const kills = new Map<number, () => void>();

function killAll(): void {
  for (const kill of kills.values()) kill();
}

function report(message: Report, socket?: Socket): void {
  process.send?.(message, socket, {}, (error) => error && killAll());
}

function start(id: number): void {
  const onSocket = (socket: Socket): void => {
    report({ id, event: 'socket' }, socket);
    // This leaves once the socket is closed here. Until then this process could read from it.
    report({ id, event: 'ready' });
  };
  const onExit = (reason: string): void => {
    kills.delete(id);
    report({ id, event: 'exit', reason });
  };
  kills.set(id, spawnHost({ onSocket, onExit }));
}

ignoreSignals();
process.title = 'kontiki-launcher';
process.on('message', ({ id, order }: Order) =>
  order === 'start' ? start(id) : kills.get(id)?.(),
);
process.on('disconnect', () => {
  killAll();
  // It collects the hosts that can end, for which a container may have no other process.
  setTimeout(() => process.exit(), 1000).unref();
});
