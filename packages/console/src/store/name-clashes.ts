/** Finds the names in an archive that a file system may not keep apart. */

/** About what an entry of a map takes besides its text. */
const ENTRY_BYTES = 64;

/** Windows or macOS ignores case, the encoding of accents, and trailing dots and spaces. */
export const folded = (name: string): string =>
  name.normalize('NFC').toUpperCase().split('/').map(withoutTail).filter(Boolean).join('/');

function withoutTail(segment: string): string {
  let end = segment.length;
  while (segment[end - 1] === '.' || segment[end - 1] === ' ') end--;
  return segment.slice(0, end);
}

export class NameClashes {
  /** By folded path, the first name that is a file there. */
  readonly #files = new Map<string, string>();
  /** The same for folders, and for files of which a name such as `log:1` is a stream on Windows. */
  readonly #needed = new Map<string, string>();
  #heldBytes = 0;

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** A line for the report, if the name may replace an earlier one or not be unpacked beside it. */
  add(name: string): string | undefined {
    const path = folded(name);
    const isFile = !name.endsWith('/');
    const needed = [...path.matchAll(/[/:]/g)].map(({ index }) => path.slice(0, index));
    if (!isFile) needed.push(path);
    const fileInTheWay = needed.find((one) => this.#files.has(one) && !this.#needed.has(one));
    const other =
      (isFile ? (this.#files.get(path) ?? this.#needed.get(path)) : undefined) ??
      (fileInTheWay && this.#files.get(fileInTheWay));
    for (const one of needed) this.#note(this.#needed, one, name);
    if (isFile) this.#note(this.#files, path, name);
    if (!other) return undefined;
    const first = JSON.stringify(other);
    return name.startsWith(`${other}/`)
      ? `${first} is in here as a file and a folder. Unpack them apart.`
      : `${first} and ${JSON.stringify(name)} collide on Windows or macOS. Unpack them apart.`;
  }

  #note(map: Map<string, string>, path: string, name: string): void {
    if (map.has(path)) return;
    map.set(path, name);
    this.#heldBytes += ENTRY_BYTES + path.length;
  }
}
