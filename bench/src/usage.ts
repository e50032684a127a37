import { type ProcessCluster, type ProcessUsage, readProcessUsage } from 'kontiki/testing';
import { resetPeakMemory } from './memory.js';

/** What a process used while it was measured. */
export interface MeasuredUsage {
  /** `leader`, `follower` or `client`. */
  readonly role: string;
  readonly cpuSeconds: number;
  /** At the end. */
  readonly memoryBytes: number;
  /** The peak during the measurement. */
  readonly peakMemoryBytes: number;
  /** How often its threads blocked. Unlike latency, this is the same on a busy machine. */
  readonly waits: number;
}

/** Watches the servers and this process, the client. */
export class UsageMeter {
  readonly #roles = new Map<number, string>();
  readonly #begin = new Map<number, ProcessUsage>();
  readonly #end = new Map<number, ProcessUsage>();

  constructor(cluster: ProcessCluster, leaderId: string) {
    for (const { id } of cluster.peers) {
      this.#roles.set(cluster.server(id).pid, id === leaderId ? 'leader' : 'follower');
    }
    this.#roles.set(process.pid, 'client');
  }

  /** Marks the start or end of the measurement. */
  note(phase: 'begin' | 'end'): void {
    const usages = phase === 'begin' ? this.#begin : this.#end;
    for (const pid of this.#roles.keys()) {
      if (phase === 'begin') resetPeakMemory(pid);
      const usage = readProcessUsage(pid);
      if (usage !== undefined) usages.set(pid, usage);
    }
  }

  /** Empty except on Linux. */
  results(): MeasuredUsage[] {
    return [...this.#roles].flatMap(([pid, role]) => {
      const begin = this.#begin.get(pid);
      const end = this.#end.get(pid);
      if (begin === undefined || end === undefined) return [];
      const { memoryBytes, peakMemoryBytes } = end;
      const cpuSeconds = end.cpuSeconds - begin.cpuSeconds;
      const waits = end.waits - begin.waits;
      return [{ role, cpuSeconds, memoryBytes, peakMemoryBytes, waits }];
    });
  }
}

/** CPU seconds of the servers together. */
export function serverCpuSeconds(usages: readonly MeasuredUsage[]): number {
  return usages.reduce((sum, { role, cpuSeconds }) => {
    return role === 'client' ? sum : sum + cpuSeconds;
  }, 0);
}
