/** Hosts as processes of this machine. */
import type { Socket } from 'node:net';
import { messageOf } from '../../model/errors.js';
import { launcher } from './launcher.js';
import type { HostEvents, HostHandle, HostPlatform } from './protocol.js';
import { type ProcessEvents, readLines, spawnHost } from './spawn.js';

const hasLauncher = process.platform === 'linux';

class HostProcess implements HostHandle {
  readonly #events: HostEvents;
  readonly #kill: (() => void) | undefined;
  /** The messages from before it had a socket. Undefined from then on. */
  #unsent: string[] | undefined = [];
  /** It closes when the last thread of the host has left its drive. */
  #socket: Socket | undefined;
  #reason: string | undefined;

  constructor(events: HostEvents) {
    this.#events = events;
    const own: ProcessEvents = {
      onSocket: (socket) => this.#connect(socket),
      onExit: (reason) => {
        this.#reason = reason;
        if (this.#socket === undefined) events.onExit(reason);
      },
    };
    try {
      this.#kill = hasLauncher ? launcher().spawnHost(own) : spawnHost(own);
    } catch (error) {
      setImmediate(() => own.onExit(messageOf(error)));
    }
  }

  post(text: string): void {
    this.#unsent?.push(text);
    if (this.#socket?.writable) this.#socket.write(`${text}\n`);
  }

  kill(): void {
    this.#socket?.end();
    this.#kill?.();
  }

  #connect(socket: Socket): void {
    const unsent = this.#unsent ?? [];
    this.#unsent = undefined;
    this.#socket = socket;
    readLines(socket, this.#events.onMessage);
    // The reason of its exit says more than the broken pipe.
    socket.on('error', () => this.#kill?.());
    socket.on('close', () => {
      this.#socket = undefined;
      if (this.#reason !== undefined) this.#events.onExit(this.#reason);
    });
    for (const text of unsent) this.post(text);
  }
}

export const machineHosts: HostPlatform = {
  prepare() {
    try {
      if (hasLauncher) launcher();
    } catch {
      // The start of a host meets the same error, and reports it.
    }
  },
  start: (events) => new HostProcess(events),
};
