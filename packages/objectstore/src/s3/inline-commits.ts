import type { Runtime } from 'kontiki';
import type { ByteSource, DataAccess } from '../client/data/data-access.js';
import { isStoreError } from '../model/errors.js';
import { bytesOfInline, inlineOf } from '../model/inline.js';
import type { OmClient, OmCommands, Written, WrittenData } from '../rpc/api/om-api.js';
import type { ArgsOf } from '../rpc/control/service.js';

/** After the OM has declined inline bytes, it is offered none for this long. */
const PAUSE_MS = 1000;
/**
 * With more tiny uploads at a time, their blocks share each round anyway, and it costs less CPU
 * than carrying the bytes through the OM's log as well.
 */
const MAX_INLINE_WRITERS = 16;

/** The bytes of a tiny object, for the entry that commits its key. */
export async function inlineDataOf(source: ByteSource): Promise<WrittenData> {
  const parts: Uint8Array[] = [];
  if (source instanceof Uint8Array) parts.push(source);
  else for await (const part of source) parts.push(part);
  const bytes = Buffer.concat(parts);
  return { size: bytes.length, blocks: [], inline: inlineOf(bytes) };
}

/** Commits keys. If the OM declines their inline bytes, it writes those to a block first. */
export class InlineCommits {
  readonly #om: OmClient;
  readonly #data: Pick<DataAccess, 'write'>;
  readonly #clock: Runtime['clock'];
  readonly #idPrefix: string;
  #lastId = 0;
  #writers = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(om: OmClient, data: Pick<DataAccess, 'write'>, { clock, random }: Runtime) {
    this.#om = om;
    this.#data = data;
    this.#clock = clock;
    this.#idPrefix = Buffer.from(random.bytes(12)).toString('base64url');
  }

  /** Runs the upload of a tiny object, and tells it whether to offer its bytes inline. */
  async upload(write: (isInline: boolean) => Promise<Written>): Promise<Written> {
    const nowMs = this.#clock.nowMs();
    if (++this.#writers > MAX_INLINE_WRITERS) this.#pausedUntilMs = nowMs + PAUSE_MS;
    try {
      return await write(nowMs >= this.#pausedUntilMs);
    } finally {
      this.#writers--;
    }
  }

  async commit(args: ArgsOf<OmCommands, 'commitKey'>): Promise<Written> {
    const { inline } = args.data;
    if (inline === undefined) return await this.#om.call('commitKey', args);
    // An earlier attempt may be in the log although the last was declined. With one id, only one
    // of them takes effect (spec: O-35).
    const options = { requestId: this.#idPrefix + (++this.#lastId).toString(36) };
    try {
      return await this.#om.call('commitKey', args, options);
    } catch (error) {
      if (!isStoreError(error) || error.details['needsBlock'] !== true) throw error;
    }
    this.#pausedUntilMs = this.#clock.nowMs() + PAUSE_MS;
    const data = await this.#data.write(bytesOfInline(inline));
    return await this.#om.call('commitKey', { ...args, data }, options);
  }
}
