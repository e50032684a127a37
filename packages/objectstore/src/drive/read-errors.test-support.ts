import type { StoreFileSystem } from '../rpc/file-system.js';

/** Fails each read of a file for whose path `codeFor` returns an error code. */
export function failingReads(
  fs: StoreFileSystem,
  codeFor: (path: string) => string | undefined,
): StoreFileSystem {
  const check = (path: string): void => {
    const code = codeFor(path);
    if (code !== undefined) throw Object.assign(new Error(`${code}: read '${path}'`), { code });
  };
  const replaced = {
    async readFile(path) {
      check(path);
      return await fs.readFile(path);
    },
    async open(path, flags) {
      const file = await fs.open(path, flags);
      const read = file.read.bind(file);
      file.read = async (...args) => {
        check(path);
        return await read(...args);
      };
      return file;
    },
    pin: (path) => fs.pin(path).then((pin) => ({ ...pin, fs: failingReads(pin.fs, codeFor) })),
  };
  return new Proxy(fs, {
    get: (_, name) =>
      replaced[name] ?? (typeof fs[name] === 'function' ? fs[name].bind(fs) : fs[name]),
  });
}
