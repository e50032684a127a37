/**
 * The launcher is a process without open files that starts the hosts on Linux (spec: O-132b). A new
 * process closes the files of its parent, which waits for that. On FUSE and NFS a close waits for
 * the drive, and a node needs a new host just when one of its drives hangs.
 */
import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { isAnyDriveHung } from '../../drive/drive.js';
import { type ProcessEvents, spawnProgram } from './spawn.js';

export interface Order {
  readonly id: number;
  readonly order: 'start' | 'kill';
}

export type Report =
  | { readonly id: number; readonly event: 'socket' | 'ready' }
  | { readonly id: number; readonly event: 'exit'; readonly reason: string };

/** It outlasts its last host by so much, for the next attempt to start. */
const LINGER_MS = 30_000;

let shared: Launcher | undefined;

/** That of all nodes in this process. */
export function launcher(): Launcher {
  shared ??= new Launcher();
  shared.linger.refresh();
  return shared;
}

class Launcher {
  readonly linger: NodeJS.Timeout;
  readonly #child: ChildProcess;
  readonly #hosts = new Map<number, ProcessEvents & { socket?: Socket | undefined }>();
  #lastId = 0;
  #hasAnswered = false;

  constructor() {
    this.#child = spawnProgram('launcher-main.js', 'ipc', (reason) => this.#end(reason));
    this.#child.on('message', (report: Report, socket) => this.#receive(report, socket as Socket));
    (this.#child.stderr as Socket | null)?.unref();
    this.#child.channel?.unref();
    this.#child.unref();
    const endIfIdle = (): void => {
      if (this.#hosts.size === 0 && !isAnyDriveHung()) this.#end('it is not needed');
    };
    this.linger = setInterval(endIfIdle, LINGER_MS).unref();
  }

  /** Like `spawnHost`. If the launcher ends, `onExit` is called although its hosts go on. */
  spawnHost(events: ProcessEvents): () => void {
    const id = ++this.#lastId;
    this.#hosts.set(id, { ...events });
    this.#child.ref();
    this.#send({ id, order: 'start' });
    return () => {
      if (this.#hosts.has(id)) this.#send({ id, order: 'kill' });
      // It may be the launcher that has hung as it started.
      if (this.#hosts.has(id) && !this.#hasAnswered) this.#end('its launcher does not answer');
    };
  }

  #send(order: Order): void {
    if (this.#child.connected) this.#child.send(order);
  }

  #receive(report: Report, socket: Socket | undefined): void {
    this.#hasAnswered = true;
    const host = this.#hosts.get(report.id);
    if (host === undefined) socket?.destroy();
    else if (report.event === 'exit') this.#forget(report.id, report.reason);
    else if (report.event === 'socket') host.socket = socket;
    else if (host.socket !== undefined && !host.socket.destroyed) {
      host.onSocket(host.socket);
      host.socket = undefined;
    }
  }

  #forget(id: number, reason: string): void {
    const host = this.#hosts.get(id);
    this.#hosts.delete(id);
    if (this.#hosts.size === 0) this.#child.unref();
    host?.socket?.destroy();
    host?.onExit(reason);
  }

  #end(reason: string): void {
    if (shared === this) shared = undefined;
    clearInterval(this.linger);
    if (this.#child.pid !== undefined) this.#child.kill('SIGKILL');
    for (const id of this.#hosts.keys()) this.#forget(id, reason);
  }
}
