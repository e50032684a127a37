import { createRequire } from 'node:module';

/**
 * Loads a package or Node module at call time, hidden from bundlers. A CommonJS bundle has no
 * `import.meta.url`.
 */
export function requirePackage(name: string): unknown {
  return createRequire(import.meta.url ?? __filename)(name);
}

/** A package with native code, or the error from loading it: not every platform has a build. */
export type NativeModule<T> =
  | { readonly module: T; readonly error?: undefined }
  | { readonly module?: undefined; readonly error: unknown };

/** Loads a package with native code. The caller names the shape that it relies on. */
export function loadNativeModule<T>(name: string): NativeModule<T> {
  try {
    return { module: requirePackage(name) as T };
  } catch (error) {
    return { error };
  }
}
