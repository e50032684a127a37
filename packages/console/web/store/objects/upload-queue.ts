/** Only the uploads that run, that need a decision, or that have just ended are held and shown. */
import type { ObjectListing } from '../../../src/api/store.js';
import {
  ApiError,
  bearer,
  failureOf,
  NO_CONNECTION,
  reload,
  request,
  toApiError,
} from '../../api.js';
import { withQuery } from '../../router.js';
import { Shared } from '../../state.js';
import { type ChosenFiles, filesOf } from './chosen-files.js';

const UPLOADS_AT_ONCE = 3;
const RELOAD_DELAY_MS = 300;
const SHOWN_DONE = 5;
/** With so many that need a decision, the others wait. */
const MAX_OPEN = 50;
/** A smaller file is just sent, and the store refuses it if its key exists. */
const ASK_FIRST_BYTES = 1024 * 1024;

export interface Upload {
  readonly id: number;
  readonly source: Source;
  readonly key: string;
  readonly file: File;
  readonly controller: AbortController;
  readonly replace: boolean;
  readonly state: 'waiting' | 'sending' | 'done' | 'exists' | 'failed';
  readonly sentBytes: number;
  readonly error?: string;
}

/** One choice or drop. */
interface Source {
  readonly bucket: string;
  readonly folder: string;
  readonly files: ChosenFiles;
  /** False for dropped folders, whose files are counted as they are read. */
  readonly isCounted: boolean;
  ifExists?: 'replace' | 'skip';
}

interface Queue {
  readonly sources: readonly Source[];
  readonly rows: readonly Upload[];
  readonly total: number;
  readonly done: number;
  readonly skipped: number;
  readonly problem?: string;
}

const EMPTY: Queue = { sources: [], rows: [], total: 0, done: 0, skipped: 0 };

export const uploads = new Shared(EMPTY);
export const isPending = ({ state }: Upload): boolean => state === 'waiting' || state === 'sending';
export const isBusy = ({ sources, rows }: Queue): boolean =>
  sources.length > 0 || rows.some(isPending);

let nextId = 1;
let isReading = false;
let reloadTimer: number | undefined;

const change = (part: (old: Queue) => Partial<Queue>): void =>
  uploads.set({ ...uploads.value, ...part(uploads.value) });
export const inState = (...states: Upload['state'][]): Upload[] =>
  uploads.value.rows.filter(({ state }) => states.includes(state));

function update(id: number, fields: Partial<Upload>): void {
  change(({ rows }) => ({
    rows: rows.map((one) => (one.id === id ? { ...one, ...fields } : one)),
  }));
}

export function enqueue(
  bucket: string,
  folder: string,
  items: readonly (FileSystemEntry | File)[],
): void {
  if (!isBusy(uploads.value) && inState('exists', 'failed').length === 0) uploads.set(EMPTY);
  const isCounted = items.every((item) => item instanceof File);
  const source = { bucket, folder, isCounted, files: filesOf(items) };
  change(({ sources, total }) => ({
    sources: [...sources, source],
    total: total + (isCounted ? items.length : 0),
  }));
  goOn();
}

export function retry({ id, state, replace }: Upload): void {
  update(id, { state: 'waiting', sentBytes: 0, replace: replace || state === 'exists' });
  goOn();
}

export function skip({ id, controller }: Upload): void {
  controller.abort();
  change(({ rows, skipped }) => ({
    rows: rows.filter((one) => one.id !== id),
    skipped: skipped + 1,
  }));
  goOn();
}

/** Also for the files that are still to come from the same choices. */
export function decideAll(decision: 'replace' | 'skip'): void {
  for (const upload of inState('exists')) {
    upload.source.ifExists = decision;
    (decision === 'skip' ? skip : retry)(upload);
  }
}

export function cancelAll(): void {
  for (const { controller } of uploads.value.rows) controller.abort();
  uploads.set(EMPTY);
}

function goOn(): void {
  for (const upload of inState('waiting').slice(0, UPLOADS_AT_ONCE - inState('sending').length)) {
    update(upload.id, { state: 'sending' });
    void run(upload);
  }
  const [source] = uploads.value.sources;
  if (
    !source ||
    isReading ||
    inState('waiting').length > 0 ||
    inState('exists', 'failed').length >= MAX_OPEN
  )
    return;
  isReading = true;
  void readNext(source)
    .catch((error) =>
      change(() => ({ problem: `The rest of a folder is unreadable: ${error.message}` })),
    )
    .then(() => {
      isReading = false;
      goOn();
    });
}

async function readNext(source: Source): Promise<void> {
  const next = await source.files.next();
  if (uploads.value.sources[0] !== source) return;
  if (next.done) return change(({ sources }) => ({ sources: sources.slice(1) }));
  const [path, file] = next.value;
  const upload: Upload = {
    id: nextId++,
    source,
    file,
    key: source.folder + path,
    controller: new AbortController(),
    replace: source.ifExists === 'replace',
    state: 'waiting',
    sentBytes: 0,
  };
  change(({ rows, total }) => ({
    rows: [...rows, upload],
    total: total + (source.isCounted ? 0 : 1),
  }));
}

async function run(upload: Upload): Promise<void> {
  const outcome = await attempt(upload).then(
    (state) => ({ state }),
    (error) => ({ state: 'failed' as const, error: toApiError(error).message }),
  );
  clearTimeout(reloadTimer);
  reloadTimer = setTimeout(reload, RELOAD_DELAY_MS);
  if (upload.controller.signal.aborted) return;
  update(upload.id, outcome);
  const old = inState('done').slice(0, -SHOWN_DONE);
  if (outcome.state === 'done')
    change(({ rows, done }) => ({
      rows: rows.filter((one) => !old.includes(one)),
      done: done + 1,
    }));
  const { ifExists } = upload.source;
  if (outcome.state === 'exists' && ifExists)
    (ifExists === 'skip' ? skip : retry)({ ...upload, ...outcome });
  goOn();
}

async function attempt(upload: Upload): Promise<'done' | 'exists'> {
  if (!upload.replace && upload.file.size > ASK_FIRST_BYTES && (await exists(upload)))
    return 'exists';
  try {
    await send(upload);
    return 'done';
  } catch (error) {
    if (!upload.replace && toApiError(error).status === 409 && (await exists(upload)) !== false)
      return 'exists';
    throw error;
  }
}

/** Undefined if the user may not list the key. */
function exists({
  source: { bucket },
  key,
  controller: { signal },
}: Upload): Promise<boolean | undefined> {
  return request<ObjectListing>('GET', 'store/objects', {
    query: { bucket, prefix: key, limit: 1 },
    signal,
  }).then(
    ({ items }) => items[0]?.key === key,
    (error) => (toApiError(error).status === 403 ? undefined : Promise.reject(error)),
  );
}

/** `fetch` reports no progress of an upload. */
function send({ id, source: { bucket }, key, file, replace, controller }: Upload): Promise<void> {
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

bearer.subscribe(cancelAll);
addEventListener('beforeunload', (event) => isBusy(uploads.value) && event.preventDefault());
