import type { MetricSet } from './definition.js';
import { type Labels, MetricRegistry, type RegistryInfo } from './metric-registry.js';

/** Notified when registries are added and removed; used by exporters, for example. */
export interface RegistryHook {
  start(registry: MetricRegistry): void;
  stop(registry: MetricRegistry): void;
}

interface Entry {
  readonly registry: MetricRegistry;
  users: number;
}

function keyOf(info: RegistryInfo): string {
  const { prefix, application, component, description } = info;
  return `${application}\n${component}\n${prefix}\n${description}`;
}

/**
 * The reference-counted registries of a process or test. Components that name the same registry
 * share it, and the last release removes it.
 */
export class MetricRegistries {
  readonly #entries = new Map<string, Entry>();
  readonly #hooks = new Set<RegistryHook>();

  /** Like `acquire`, for the registry of a metric set. */
  acquireSet(set: MetricSet, prefix: string, labels?: Labels): MetricRegistry {
    const { application, component, description } = set;
    return this.acquire({ prefix, application, component, description }, labels, set.metrics);
  }

  /** Returns the registry for `info`, creating it if needed. Pair each call with `release`. */
  acquire(info: RegistryInfo, labels?: Labels, definitions?: MetricSet['metrics']): MetricRegistry {
    const key = keyOf(info);
    const existing = this.#entries.get(key);
    if (existing !== undefined) {
      existing.users++;
      return existing.registry;
    }
    const registry = new MetricRegistry(info, labels, definitions);
    this.#entries.set(key, { registry, users: 1 });
    for (const hook of this.#hooks) hook.start(registry);
    return registry;
  }

  /** Releases a registry; returns true if that removed it. */
  release(info: RegistryInfo): boolean {
    const key = keyOf(info);
    const entry = this.#entries.get(key);
    if (entry === undefined) return false;
    entry.users--;
    if (entry.users > 0) return false;
    this.#entries.delete(key);
    for (const hook of this.#hooks) hook.stop(entry.registry);
    return true;
  }

  /** The registry for `info`, if it exists. Does not change its reference count. */
  get(info: RegistryInfo): MetricRegistry | undefined {
    return this.#entries.get(keyOf(info))?.registry;
  }

  /** All registries, oldest first. */
  list(): MetricRegistry[] {
    return [...this.#entries.values()].map(({ registry }) => registry);
  }

  /** Adds a hook and starts it for the registries that exist already. */
  addHook(hook: RegistryHook): void {
    if (this.#hooks.has(hook)) return;
    this.#hooks.add(hook);
    for (const { registry } of this.#entries.values()) hook.start(registry);
  }

  removeHook(hook: RegistryHook): void {
    this.#hooks.delete(hook);
  }
}
