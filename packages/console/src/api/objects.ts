/** Changes of objects, and work on several at once. */
import type { RetentionMode } from './settings.js';

/** `revision` is that of the object as the page has read it. */
export type ObjectChange = { readonly bucket: string; readonly key: string } & (
  | { readonly action: 'restore'; readonly versionId: string }
  /** Copies the object to the key `to`, which must be free, and then deletes it. */
  | { readonly action: 'rename'; readonly to: string }
  | {
      readonly action: 'setTags';
      readonly revision: string;
      readonly tags: readonly (readonly [string, string])[];
    }
  | { readonly action: 'setLegalHold'; readonly revision: string; readonly isOn: boolean }
  | {
      readonly action: 'setRetention';
      readonly revision: string;
      readonly retention: { readonly mode: RetentionMode; readonly untilMs: number } | null;
      /** Shortens or removes a retention in governance mode. */
      readonly bypass?: boolean | undefined;
    }
);

/** One step of a deletion or an undeletion. The page repeats it with `next` as its `cursor`. */
export interface BatchRequest {
  /**
   * `hide` is a deletion that is refused unless the bucket keeps the versions. `purge` deletes all
   * versions and delete markers, and `empty` does that in the whole bucket.
   */
  readonly action: 'delete' | 'hide' | 'undelete' | 'purge' | 'empty';
  readonly bucket: string;
  /** A key, or with a final slash a folder and all below it. Empty only for `empty`. */
  readonly path: string;
  readonly cursor?: string | undefined;
}

export interface BatchResult {
  readonly done: number;
  readonly failures: readonly { readonly key: string; readonly message: string }[];
  readonly next: string | null;
}

export interface Selection {
  readonly bucket: string;
  /** The folder that they lie in, with its slash. */
  readonly prefix: string;
  /** Below `prefix`. A name with a final slash is a folder. */
  readonly names: readonly string[];
}

export interface Preview {
  /** Null if the console cannot show the object. */
  readonly kind: 'image' | 'audio' | 'video' | 'pdf' | 'text' | null;
  /** A path that needs no login, takes ranges, and works for an hour. */
  readonly url?: string;
}
