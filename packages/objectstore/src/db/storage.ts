import { nodeFileSystem, type VirtualFileSystem } from 'kontiki';
import { levelEngine } from './engine/level/level-engine.js';
import type { DatabaseEngine, DatabaseStorage } from './engine/types.js';

/** The part of a role's context that chooses the engine. A node sets it to its mirror. */
export interface EngineChoice {
  readonly databaseEngine?: DatabaseEngine | undefined;
}

/** Where a role keeps its database: by default in LevelDB, on the machine's file system. */
export function storageOf(
  context: EngineChoice & { readonly fileSystem?: VirtualFileSystem | undefined } = {},
): DatabaseStorage {
  return {
    engine: context.databaseEngine ?? levelEngine,
    fileSystem: context.fileSystem ?? nodeFileSystem(),
  };
}
