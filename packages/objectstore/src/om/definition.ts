import { nodeRuntime, type Runtime } from 'kontiki';
import type { ServiceDefinition } from '../db/definition.js';
import { residentTablesOf } from '../db/types.js';
import type { OmCommands, OmQueries } from '../rpc/api/om-api.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import { BlockAllocator } from './leader/block-allocator.js';
import {
  accessKeyCommands,
  accessKeyQueries,
  createAccessKeyCommand,
} from './methods/access-keys.js';
import { accountingQueries, statisticsQuery } from './methods/accounting.js';
import { aclCommands, aclQueries } from './methods/acls.js';
import { allocationCommands } from './methods/allocation.js';
import { bucketCommands, bucketQueries } from './methods/buckets.js';
import { deletionCommand } from './methods/deletion.js';
import { directoryCommands, directoryQueries } from './methods/directories.js';
import { eventCommands, eventQueries } from './methods/events.js';
import { groupCommands, identityQueries, policyCommands } from './methods/identities.js';
import { importRepairCommands } from './methods/import-repairs.js';
import { importReviewCommands, importReviewQueries } from './methods/import-reviews.js';
import { importCommands, importQueries } from './methods/imports.js';
import { inlineCommands } from './methods/inline.js';
import { type InternalCommands, internalCommands } from './methods/internal.js';
import { keyCommands } from './methods/keys.js';
import { linkCommands } from './methods/links.js';
import { listingQueries } from './methods/listing.js';
import { lockCommand } from './methods/locks.js';
import { lookupQueries } from './methods/lookup.js';
import { managedKeyCommands } from './methods/managed-keys.js';
import { multipartCommands, multipartQueries, startUploadCommand } from './methods/multipart.js';
import { completionCommand } from './methods/multipart-completion.js';
import { openFileQueries } from './methods/open-files.js';
import { policyQueries } from './methods/policy-flaws.js';
import { propertyCommands } from './methods/properties.js';
import { providerCommands, putProviderCommand } from './methods/providers.js';
import { recoveryCommands } from './methods/recovery.js';
import { signInCommands } from './methods/sign-ins.js';
import { snapshotCommands, snapshotQueries } from './methods/snapshots.js';
import { syncCommands } from './methods/synced-files.js';
import { volumeCommands, volumeQueries } from './methods/volumes.js';
import { type OmSettings, omSettings } from './settings.js';
import { type SiteCommands, siteCommands } from './site/commands.js';
import { guardCommands, guardQueries } from './site/guard.js';
import { Keyring } from './state/keyring.js';
import type { ClockNote } from './state/locks.js';
import * as siteTables from './state/site-tables.js';
import * as snapshotTables from './state/snapshot-tables.js';
import * as tables from './state/tables.js';

export interface OmDefinitionOptions {
  readonly scm: ScmClient;
  readonly runtime?: Runtime;
  readonly settings?: Partial<OmSettings> | undefined;
  /** Default: one without master keys. */
  readonly keyring?: Keyring;
  /** Is asked on the leader. Default: never. */
  readonly isTimeInDoubt?: () => boolean;
  /** Is asked on the leader: `accepted`, or why it takes no inline bytes. Default: none. */
  readonly admitInline?: () => string;
}

/** The OM's state machine, with its internal commands. */
export function omDefinition(
  options: OmDefinitionOptions,
): ServiceDefinition<OmCommands & InternalCommands & SiteCommands, OmQueries> {
  const plain = plainDefinition(options);
  const commands = { ...guardCommands(plain.commands), ...siteCommands };
  return { ...plain, commands, queries: guardQueries(plain.queries) };
}

function plainDefinition(
  options: OmDefinitionOptions,
): ServiceDefinition<OmCommands & InternalCommands, OmQueries> {
  const { scm, runtime = nodeRuntime() } = options;
  const { keyring = new Keyring([], runtime.random), isTimeInDoubt } = options;
  const settings = omSettings(options.settings);
  const noteClock = (): ClockNote => (isTimeInDoubt?.() ? { isTimeInDoubt: true } : undefined);
  return {
    name: 'om',
    formatVersion: tables.FORMAT_VERSION,
    resident: residentTablesOf(tables, snapshotTables, siteTables),
    commands: {
      ...volumeCommands,
      ...bucketCommands,
      ...allocationCommands(new BlockAllocator(scm, runtime.clock, settings), settings),
      ...keyCommands(keyring, options.admitInline ?? (() => 'no-pipeline')),
      ...inlineCommands,
      deleteKeys: deletionCommand(noteClock),
      setLock: lockCommand(noteClock),
      ...eventCommands(keyring),
      createMultipartUpload: startUploadCommand(keyring),
      createAccessKey: createAccessKeyCommand(keyring),
      ...directoryCommands,
      ...multipartCommands,
      completeMultipartUpload: completionCommand(settings),
      ...accessKeyCommands,
      ...managedKeyCommands(keyring),
      ...policyCommands,
      ...groupCommands,
      putProvider: putProviderCommand(keyring, runtime.random),
      ...providerCommands,
      ...signInCommands(keyring),
      ...recoveryCommands,
      ...propertyCommands,
      ...linkCommands,
      ...importCommands(keyring),
      ...importReviewCommands,
      ...importRepairCommands(keyring),
      ...aclCommands,
      ...syncCommands(settings),
      ...snapshotCommands,
      ...internalCommands,
      emptyTrash: { ...internalCommands.emptyTrash, prepare: noteClock },
    },
    queries: {
      ...volumeQueries,
      ...bucketQueries,
      ...lookupQueries(keyring),
      ...eventQueries,
      ...listingQueries,
      ...importQueries,
      ...importReviewQueries,
      ...directoryQueries,
      ...multipartQueries,
      ...accessKeyQueries,
      ...identityQueries,
      ...policyQueries(runtime),
      ...accountingQueries,
      ...statisticsQuery(settings),
      ...openFileQueries,
      ...aclQueries,
      ...snapshotQueries,
    },
  };
}
