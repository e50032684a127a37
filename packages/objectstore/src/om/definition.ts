import { nodeRuntime, type Runtime } from 'kontiki';
import type { ServiceDefinition } from '../db/definition.js';
import type { OmCommands, OmQueries } from '../rpc/om-api.js';
import type { ScmClient } from '../rpc/scm-api.js';
import { BlockAllocator } from './leader/block-allocator.js';
import { accessKeyCommands, accessKeyQueries } from './methods/access-keys.js';
import { accountingQueries } from './methods/accounting.js';
import { allocationCommands } from './methods/allocation.js';
import { bucketCommands, bucketQueries } from './methods/buckets.js';
import { deletionCommands } from './methods/deletion.js';
import { directoryCommands, directoryQueries } from './methods/directories.js';
import { type InternalCommands, internalCommands } from './methods/internal.js';
import { keyCommands, keyQueries } from './methods/keys.js';
import { listingQueries } from './methods/listing.js';
import { multipartCommands, multipartQueries } from './methods/multipart.js';
import { completionCommand } from './methods/multipart-completion.js';
import { recoveryCommands } from './methods/recovery.js';
import { volumeCommands, volumeQueries } from './methods/volumes.js';
import { type OmSettings, omSettings } from './settings.js';
import { FORMAT_VERSION } from './state/tables.js';

export interface OmDefinitionOptions {
  readonly scm: ScmClient;
  readonly runtime?: Runtime;
  readonly settings?: Partial<OmSettings> | undefined;
}

/** The OM's state machine, with its internal commands. */
export function omDefinition(
  options: OmDefinitionOptions,
): ServiceDefinition<OmCommands & InternalCommands, OmQueries> {
  const { scm, runtime = nodeRuntime() } = options;
  const settings = omSettings(options.settings);
  return {
    name: 'om',
    formatVersion: FORMAT_VERSION,
    commands: {
      ...volumeCommands,
      ...bucketCommands,
      ...allocationCommands(new BlockAllocator(scm, runtime.clock, settings), settings),
      ...keyCommands,
      ...deletionCommands,
      ...directoryCommands,
      ...multipartCommands,
      completeMultipartUpload: completionCommand(settings),
      ...accessKeyCommands,
      ...recoveryCommands,
      ...internalCommands,
    },
    queries: {
      ...volumeQueries,
      ...bucketQueries,
      ...keyQueries,
      ...listingQueries,
      ...directoryQueries,
      ...multipartQueries,
      ...accessKeyQueries,
      ...accountingQueries,
    },
  };
}
