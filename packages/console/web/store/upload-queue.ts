import type { ObjectListing } from '../../src/api/store.js';
import { ApiError, bearer, failureOf, NO_CONNECTION, reload, request, toApiError } from '../api.js';
import { withQuery } from '../router.js';
import { Shared } from '../state.js';

const UPLOADS_AT_ONCE = 3;
const RELOAD_DELAY_MS = 300;

export interface Upload {
  readonly id: number;
  readonly bucket: string;
  readonly key: string;
  readonly file: File;
  readonly controller: AbortController;
  readonly replace: boolean;
  readonly state: 'waiting' | 'sending' | 'done' | 'exists' | 'failed';
  readonly sentBytes: number;
  readonly error?: string;
}

export const uploads = new Shared<readonly Upload[]>([]);
export const isPending = ({ state }: Upload): boolean => state === 'waiting' || state === 'sending';

let nextId = 1;
let reloadTimer: number | undefined;

function update(id: number, change: Partial<Upload>): void {
  uploads.set(
    uploads.value.map((upload) => (upload.id === id ? { ...upload, ...change } : upload)),
  );
}

export function enqueue(
  bucket: string,
  files: readonly (readonly [key: string, file: File])[],
): void {
  const added = files.map(([key, file]): Upload => {
    const controller = new AbortController();
    return {
      id: nextId++,
      bucket,
      key,
      file,
      controller,
      replace: false,
      state: 'waiting',
      sentBytes: 0,
    };
  });
  uploads.set([...uploads.value.filter(({ state }) => state !== 'done'), ...added]);
  startWaiting();
}

export function retry({ id, state, replace }: Upload): void {
  update(id, { state: 'waiting', sentBytes: 0, replace: replace || state === 'exists' });
  startWaiting();
}

/** Takes uploads off the list, and cancels those that are not done. */
export function dismiss(gone: readonly Upload[]): void {
  const ids = new Set(gone.map(({ id }) => id));
  uploads.set(uploads.value.filter(({ id }) => !ids.has(id)));
  for (const { controller } of gone) controller.abort();
}

function startWaiting(): void {
  const free = UPLOADS_AT_ONCE - uploads.value.filter(({ state }) => state === 'sending').length;
  for (const upload of uploads.value.filter(({ state }) => state === 'waiting').slice(0, free)) {
    update(upload.id, { state: 'sending' });
    void run(upload);
  }
}

async function run(upload: Upload): Promise<void> {
  try {
    const isTaken = !upload.replace && (await exists(upload));
    if (!isTaken) await send(upload);
    update(upload.id, { state: isTaken ? 'exists' : 'done' });
  } catch (error) {
    update(upload.id, { state: 'failed', error: toApiError(error).message });
  }
  clearTimeout(reloadTimer);
  reloadTimer = setTimeout(reload, RELOAD_DELAY_MS);
  startWaiting();
}

/** Saves sending a file that would be refused. */
async function exists({ bucket, key, controller: { signal } }: Upload): Promise<boolean> {
  const query = { bucket, prefix: key, limit: 1 };
  const { items } = await request<ObjectListing>('GET', 'store/objects', { query, signal });
  return items[0]?.key === key;
}

/** `fetch` reports no progress of an upload. */
function send({ id, bucket, key, file, replace, controller }: Upload): Promise<void> {
  return new Promise((resolve, reject) => {
    const token = bearer.value;
    const call = new XMLHttpRequest();
    call.open('PUT', withQuery('api/store/object', { bucket, key, replace }));
    call.setRequestHeader('authorization', `Bearer ${token}`);
    call.responseType = 'json';
    call.upload.onprogress = ({ loaded }) => update(id, { sentBytes: loaded });
    call.onloadend = () => {
      if (call.status === 200) resolve();
      else if (call.status === 0) reject(new ApiError(0, NO_CONNECTION));
      else reject(failureOf(call.status, call.response, token));
    };
    controller.signal.throwIfAborted();
    controller.signal.addEventListener('abort', () => call.abort());
    call.send(file);
  });
}

async function* filesBelow(entry: FileSystemEntry): AsyncGenerator<[string, File]> {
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

/** The dropped files, and those in dropped folders, with their relative paths. */
export async function droppedFiles(transfer: DataTransfer): Promise<[string, File][]> {
  // The items are readable only until the first `await`.
  const dropped = [...transfer.items].map(
    (item) => [item.webkitGetAsEntry(), item.getAsFile()] as const,
  );
  const files: [string, File][] = [];
  for (const [entry, file] of dropped) {
    if (entry?.isDirectory) for await (const found of filesBelow(entry)) files.push(found);
    else if (file !== null) files.push([file.name, file]);
  }
  return files;
}

bearer.subscribe(() => dismiss(uploads.value));
addEventListener('beforeunload', (event) => {
  if (uploads.value.some(isPending)) event.preventDefault();
});
