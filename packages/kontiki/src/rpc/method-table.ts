import { InvalidArgumentError } from '../common/errors.js';
import type { ServiceDefinition, StreamHandler, UnaryHandler } from './transport.js';

/** The methods of a server, by path. */
export class MethodTable {
  readonly #streams = new Map<string, StreamHandler>();
  readonly #unary = new Map<string, UnaryHandler>();

  /** Throws InvalidArgumentError for a path that is invalid or already served. */
  add(service: ServiceDefinition): void {
    for (const [path, handler] of Object.entries(service.streams ?? {})) {
      this.#checkFree(path);
      this.#streams.set(path, handler);
    }
    for (const [path, handler] of Object.entries(service.unary ?? {})) {
      this.#checkFree(path);
      this.#unary.set(path, handler);
    }
  }

  stream(path: string): StreamHandler | undefined {
    return this.#streams.get(path);
  }

  unary(path: string): UnaryHandler | undefined {
    return this.#unary.get(path);
  }

  #checkFree(path: string): void {
    if (!/^\/[^/\s]+\/[^/\s]+$/.test(path)) {
      throw new InvalidArgumentError(`not a method path: ${JSON.stringify(path)}`);
    }
    if (this.#streams.has(path) || this.#unary.has(path)) {
      throw new InvalidArgumentError(`method ${path} is already served`);
    }
  }
}
