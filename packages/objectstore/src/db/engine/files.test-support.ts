import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'kontiki/internal';

/** The content of each file, by its path in a directory. */
export type Files = ReadonlyMap<string, Buffer>;

/** The positions that are tried in each file. */
const SAMPLES = process.env['KONTIKI_TEST_LONG'] === '1' ? 400 : 8;

export function filesOf(directory: string): Files {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
  const files = names.filter((name) => statSync(join(directory, name)).isFile());
  // Windows lets nobody open the empty `LOCK` of an open database.
  const read = (path: string) => (statSync(path).size > 0 ? readFileSync(path) : Buffer.alloc(0));
  return new Map(files.map((name) => [join(name), read(join(directory, name))]));
}

export function restore(directory: string, files: Files): void {
  rmSync(directory, { recursive: true, force: true });
  for (const [name, bytes] of files) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), bytes);
  }
}

export function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at]! ^= 1 << (at % 8);
  return copy;
}

/** The files with one of them missing, or with a flipped bit or a truncation at many positions. */
export function* variantsOf(good: Files, samples = SAMPLES) {
  for (const [name, bytes] of good) {
    const others = new Map([...good].filter(([other]) => other !== name));
    yield { what: `${name} is missing`, name, files: others as Files };
    // LevelDB never reads its messages.
    if (/LOG(\.old)?$/.test(name)) continue;
    const withBytes = (changed: Buffer): Files => new Map(good).set(name, changed);
    const step = Math.ceil(bytes.length / samples) | 1;
    for (let at = 0; at < bytes.length; at += step) {
      yield { what: `${name} is flipped at ${at}`, name, files: withBytes(flipped(bytes, at)) };
      if ((at / step) % 4 !== 0) continue;
      yield {
        what: `${name} is truncated at ${at}`,
        name,
        files: withBytes(bytes.subarray(0, at)),
      };
    }
  }
}
