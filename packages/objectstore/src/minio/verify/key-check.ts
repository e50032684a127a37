/** Compares the versions of one key on MinIO's drives with the store, and repairs them if asked. */
import { isDeepStrictEqual } from 'node:util';
import { isStoreError } from '../../model/errors.js';
import type { MasterKey } from '../../model/master-keys.js';
import { type KeyAttributes, type KeySummary, NULL_VERSION } from '../../model/namespace.js';
import { MAX_KEY_BYTES } from '../../om/state/limits.js';
import { CURRENT, type FoundKey } from '../../rpc/api/om-api.js';
import type { ImportRecord, ImportRef } from '../../rpc/om/imports.js';
import type { SourceKey, SourceVersion } from '../drives/source.js';
import { storedVersions } from '../key-tasks.js';
import { asServed, type Described, describeVersion } from '../object-fields.js';
import { isItemized } from '../records.js';
import { COPY_IT, orUnreadable, type Report, unreadable } from '../report.js';
import { remarkOn } from '../survey.js';
import type { Target } from '../version-writer.js';
import { type Absence, judgeAbsence } from './absence.js';
import { digestInStore, digestOnDrives } from './digests.js';
import { KEY_HAS_CHANGED, KeyHistory } from './key-history.js';
import type { Repairs } from './repairs.js';

/** What became of a version of MinIO's. `superseded` means that a client deleted or replaced it. */
export type Outcome = 'equal' | 'repaired' | 'superseded' | 'failed';

export interface CheckContext {
  readonly target: Target;
  readonly ref: ImportRef;
  readonly record: ImportRecord;
  readonly masterKeys: readonly MasterKey[];
  readonly repairs: Repairs | undefined;
  /** See `VerifyOptions`. */
  readonly restore: readonly string[];
  readonly report: Report;
  readonly signal: AbortSignal;
  onOutcome(outcome: Outcome): void;
}

const NOTES: Partial<Record<Outcome, string>> = {
  repaired: 'it was repaired',
  superseded: 'it was deleted or replaced here since the import',
};
const REPAIR_IT = 'Repeat the command with --repair';
const NAME_IT = 'If it should exist, add --restore BUCKET/KEY, or --restore BUCKET/ for all such';

const unrepaired = (problem: string, why: string): Error =>
  unreadable(`${problem}, and it cannot be repaired because ${why}. ${COPY_IT}`);

/** Tags and locks change in place, so they may differ. 0.4.0 has imported any `Expires`. */
const fixedPart = ({ headers = [], metadata = [] }: KeyAttributes = {}) => [
  asServed(headers),
  metadata,
];

/** `wanted` is a value of `restore`. */
export const isNamedBy = (wanted: string, path: string): boolean =>
  wanted.endsWith('/') ? path.startsWith(wanted) : path === wanted;

export class KeyCheck {
  readonly #context: CheckContext;
  readonly #entry: SourceKey;
  readonly #absences = new Map<SourceVersion, Absence>();
  #history = new KeyHistory([], [], 0);

  constructor(context: CheckContext, entry: SourceKey) {
    this.#context = context;
    this.#entry = entry;
  }

  async run(): Promise<void> {
    const { ref, report, signal, onOutcome } = this.#context;
    const { key, versions } = this.#entry;
    if (Buffer.byteLength(key) <= MAX_KEY_BYTES) await this.#findAbsences();
    // The newest goes first, so that no repair makes an older one current for a while.
    for (const version of versions.toReversed()) {
      const about = remarkOn(ref.bucket, key, version);
      try {
        const outcome = await this.#check(version);
        const text = NOTES[outcome];
        if (text !== undefined) report({ kind: 'note', ...about, text });
        onOutcome(outcome);
      } catch (error) {
        if (signal.aborted || !isStoreError(error)) throw error;
        report({ kind: 'left-out', ...about, text: error.message });
        onOutcome('failed');
      }
    }
  }

  async #readHistory(): Promise<void> {
    const { target, ref, record, signal } = this.#context;
    const stored = await storedVersions(target.om, ref, this.#entry, signal);
    this.#history = new KeyHistory(this.#entry.versions, stored, record.finishedMs);
  }

  async #findAbsences(): Promise<void> {
    const { target, ref, record, signal } = this.#context;
    const { key, versions } = this.#entry;
    await this.#readHistory();
    const objectsOfKey = versions.filter(({ isMarker }) => !isMarker).length;
    for (const version of versions.filter((one) => !this.#history.importOf(one))) {
      const args = { ...ref, key, versionId: version.versionId };
      const { state: gap } = await target.om.call('getImportGap', args, { signal });
      const isDescribed = !(orUnreadable(() => this.#describe(version)) instanceof Error);
      const absent = { version, gap, isDescribed, objectsOfKey, subject: `${ref.bucket}/${key}` };
      this.#absences.set(version, await judgeAbsence(absent, record));
    }
  }

  #describe(version: SourceVersion): Described {
    const { ref, masterKeys } = this.#context;
    return describeVersion({ bucket: ref.bucket, key: this.#entry.key }, version, masterKeys);
  }

  async #check(version: SourceVersion): Promise<Outcome> {
    const stored = this.#history.importOf(version);
    let isRepaired = false;
    for (const copy of this.#copiesOf(version)) {
      const found = await this.#find(copy);
      if ((await this.#compare(found, this.#describe(version))) === 'repaired') isRepaired = true;
    }
    const outcome = await (stored
      ? this.#checkImported(version, stored)
      : this.#checkAbsent(version));
    return isRepaired ? 'repaired' : outcome;
  }

  /** A client's copy of an object onto itself has passed the wrong bytes of release 0.3.0 on. */
  #copiesOf({ metadata, size, readByLabels }: SourceVersion): KeySummary[] {
    const etag = metadata.get('etag') ?? '';
    if (isItemized(this.#context.record) || !readByLabels) return [];
    return this.#history.later.filter((one) => one.etag === etag && one.size === size);
  }

  #find({ key, versionId }: Pick<KeySummary, 'key' | 'versionId'>): Promise<FoundKey> {
    const { target, ref, signal } = this.#context;
    const args = { ...ref, key, versionId, withBlocks: true, ...CURRENT };
    return target.om.call('getKey', args, { signal });
  }

  async #checkImported(version: SourceVersion, stored: KeySummary): Promise<Outcome> {
    const described = this.#describe(version);
    if (version.isMarker && stored.isDeleteMarker) return 'equal';
    const found = await this.#find(stored);
    if (found.modifiedMs !== stored.modifiedMs) return 'superseded';
    const { etag = found.etag, attributes } = described.fields;
    const isSame =
      etag === found.etag && isDeepStrictEqual(fixedPart(attributes), fixedPart(found));
    if (isSame && !version.isMarker) return await this.#compare(found, described);
    throw unreadable(`the store has it with another ETag or other metadata. ${COPY_IT}`);
  }

  async #hasBytes(found: FoundKey, described: Described): Promise<boolean> {
    const { target, signal } = this.#context;
    const digests = [digestOnDrives(described, signal), digestInStore(target, found, signal)];
    await Promise.allSettled(digests);
    return (await digests[0]) === (await digests[1]);
  }

  async #compare(found: FoundKey, described: Described): Promise<Outcome> {
    if (await this.#hasBytes(found, described)) return 'equal';
    const { repairs } = this.#context;
    const problem = 'the store has other bytes';
    if (repairs === undefined) throw unreadable(`${problem}. ${REPAIR_IT}`);
    // A client may have replaced a null version between its listing and its read.
    const isOther = (described.fields.etag ?? found.etag) !== found.etag;
    const refusal = isOther ? KEY_HAS_CHANGED : await repairs.replaceBytes(found, described);
    if (refusal !== undefined) throw unrepaired(problem, refusal);
    return await this.#confirm(found.versionId, described);
  }

  async #confirm(versionId: string, described: Described): Promise<Outcome> {
    if (described.version.isMarker) return 'repaired';
    const found = await this.#find({ key: this.#entry.key, versionId });
    if (await this.#hasBytes(found, described)) return 'repaired';
    throw unreadable('the store has other bytes after its repair. Repeat the command');
  }

  async #checkAbsent(version: SourceVersion): Promise<Outcome> {
    const { target, ref, signal } = this.#context;
    const absence = this.#absences.get(version);
    if (absence === 'deleted') return 'superseded';
    if (absence === 'written-later')
      throw unreadable(`MinIO has it from after the import. ${COPY_IT}`);
    if (await this.#isReplaced(version)) {
      // It must not come back when its successor is deleted.
      const gap = { ...ref, key: this.#entry.key, versionId: version.versionId };
      await target.om.call('recordImportGap', { ...gap, state: 'closed' }, { signal });
      return 'superseded';
    }
    if (absence !== 'unknown') return await this.#restore(version);
    const what = 'either release 0.3.0 has left it out, or it was deleted here';
    throw unreadable(`${what}. If you need it: ${COPY_IT}`);
  }

  /** A client has overwritten the null version, or has copied the same bytes from MinIO. */
  async #isReplaced(version: SourceVersion): Promise<boolean> {
    const { later } = this.#history;
    const isNull = ({ versionId }: { versionId: string }): boolean => versionId === NULL_VERSION;
    if (isNull(version) && later.some(isNull)) return true;
    const described = this.#describe(version);
    for (const one of version.isMarker || described.fields.lock ? [] : later) {
      if (one.isDeleteMarker || one.size !== described.version.size) continue;
      if (await this.#hasBytes(await this.#find(one), described)) return true;
    }
    return false;
  }

  #isWanted(): boolean {
    const { ref, restore } = this.#context;
    const path = `${ref.bucket}/${this.#entry.key}`;
    return restore.some((one) => isNamedBy(one, path));
  }

  async #restore(version: SourceVersion): Promise<Outcome> {
    const { repairs, signal } = this.#context;
    const problem = 'the import has left it out';
    const described = this.#describe(version);
    if (repairs === undefined) {
      if (!version.isMarker) await digestOnDrives(described, signal);
      throw unreadable(`${problem}. ${REPAIR_IT}`);
    }
    // Whoever has deleted a version may have meant to erase the whole key.
    const isIntact = [...this.#absences.values()].every((one) => one === 'left-out');
    const position = isIntact ? this.#history.positionOf(version) : KEY_HAS_CHANGED;
    const needsName = this.#history.mayHideDeletionOf(version) && !this.#isWanted();
    if (needsName && position !== KEY_HAS_CHANGED) {
      throw unreadable(`${problem}, and a client may have deleted its key since. ${NAME_IT}`);
    }
    if (typeof position === 'string') throw unrepaired(problem, position);
    const refusal = await repairs.restore(this.#entry.key, described, position);
    if (refusal !== undefined) throw unrepaired(problem, refusal);
    await this.#readHistory();
    return await this.#confirm(version.versionId, described);
  }
}
