/** The chosen or dropped files, with their paths. A folder is read as it is sent. */

export type ChosenFiles = AsyncGenerator<[path: string, file: File]>;

async function* filesBelow(entry: FileSystemEntry): ChosenFiles {
  if (entry.isFile) {
    const file = await new Promise<File>((...done) => (entry as FileSystemFileEntry).file(...done));
    yield [entry.fullPath.slice(1), file];
    return;
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  for (;;) {
    const children = await new Promise<FileSystemEntry[]>((...done) => reader.readEntries(...done));
    if (children.length === 0) return;
    for (const child of children) yield* filesBelow(child);
  }
}

export async function* filesOf(items: Iterable<FileSystemEntry | File>): ChosenFiles {
  for (const item of items) {
    if (item instanceof File) yield [item.webkitRelativePath || item.name, item];
    else yield* filesBelow(item);
  }
}

/** The items are readable only during the event. */
export const droppedItems = ({ items }: DataTransfer): (FileSystemEntry | File)[] =>
  [...items].flatMap((item): FileSystemEntry | File | [] => {
    const entry = item.webkitGetAsEntry();
    return entry?.isDirectory ? entry : (item.getAsFile() ?? []);
  });
