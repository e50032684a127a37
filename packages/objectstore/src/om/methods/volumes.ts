import * as v from 'valibot';
import { numberKey, textKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { S3_VOLUME, type VolumeInfo } from '../../model/namespace.js';
import type { CountedVolume } from '../../rpc/api/om-api.js';
import { countBuckets, findVolume, requireVolume, S3_VOLUME_INFO } from '../state/buckets.js';
import { addCount, admit, nextId } from '../state/counters.js';
import { checkName } from '../state/limits.js';
import { BUCKETS, VOLUMES } from '../state/tables.js';
import { fields, pageOf, type SomeCommands, type SomeQueries } from './method-types.js';
import { flag, name, owner, pageArgs, pairs, quota } from './schemas.js';

export const volumeCommands: SomeCommands<'createVolume' | 'deleteVolume'> = {
  createVolume: {
    parse: fields({ volume: name, owner, metadata: v.optional(pairs), quota: v.optional(quota) }),
    apply(tx, { volume: name, owner, metadata = [], quota = {} }, { timeMs }) {
      checkName('volume', name);
      if (findVolume(tx, name) !== undefined) {
        throw new StoreError('VolumeExists', `the volume ${name} exists: choose another name`);
      }
      admit(tx, 'volumes');
      tx.put(VOLUMES, name, { name, id: nextId(tx), owner, createdMs: timeMs, metadata, quota });
      return {};
    },
  },
  deleteVolume: {
    parse: fields({ volume: name }),
    async apply(tx, { volume }) {
      const { id } = requireVolume(tx, volume);
      if (volume === S3_VOLUME) {
        const message = `the volume ${volume} holds the S3 buckets and stays: delete its buckets`;
        throw new StoreError('NotSupported', message);
      }
      if ((await tx.scan(BUCKETS, { prefix: numberKey(id) }).next()) !== undefined) {
        const message = `the volume ${volume} has buckets: delete them first`;
        throw new StoreError('VolumeNotEmpty', message);
      }
      tx.delete(VOLUMES, volume);
      addCount(tx, 'volumes', -1);
      return {};
    },
  },
};

export const volumeQueries: SomeQueries<'getVolume' | 'listVolumes'> = {
  getVolume: {
    parse: fields({ volume: name, countBuckets: flag }),
    run(reader, args) {
      const volume = requireVolume(reader, args.volume);
      return args.countBuckets ? counted(reader, volume) : volume;
    },
  },
  listVolumes: {
    parse: fields({ owner: v.optional(owner), ...pageArgs, countBuckets: flag }),
    async run(reader, { owner, prefix = '', after = '', limit, countBuckets: isCounted }) {
      const range = { prefix: textKey(prefix), from: `${textKey(after)}\0` };
      const isOwned = (volume: VolumeInfo): boolean => (owner ?? volume.owner) === volume.owner;
      const hasS3Row = reader.get(VOLUMES, S3_VOLUME) !== undefined;
      const stored = await pageOf(reader.scan(VOLUMES, range), limit + 1, (volume) =>
        isOwned(volume) ? volume : undefined,
      );
      const volumes = [...stored.items];
      const isInRange = S3_VOLUME.startsWith(prefix) && S3_VOLUME >= range.from;
      if (isInRange && !hasS3Row && isOwned(S3_VOLUME_INFO)) {
        volumes.push(S3_VOLUME_INFO);
        volumes.sort((a, b) => (a.name < b.name ? -1 : 1));
      }
      const items: CountedVolume[] = [];
      for (const volume of volumes.slice(0, limit)) {
        items.push(isCounted ? await counted(reader, volume) : volume);
      }
      return { items, isTruncated: volumes.length > limit };
    },
  },
};

async function counted(reader: Reader, volume: VolumeInfo): Promise<CountedVolume> {
  return { ...volume, bucketCount: await countBuckets(reader, volume.id) };
}
