/** The commands of `site` that talk to a running store. */

import { existsSync, rmSync } from 'node:fs';
import type { Command } from 'commander';
import { badArgument, CliError, ExitCode } from 'kontiki/cli';
import { isWithin, resolve } from 'kontiki/internal';
import type { SiteCopy } from '../../client/admin/site.js';
import { leftOutText, siteText } from '../../client/status/site-findings.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { durationText } from '../../model/text.js';
import type { Promotion, SiteStatus } from '../../rpc/api/site-api.js';
import { isUrl } from '../../site/targets/location.js';
import { type ClientFlags, clientCommand, INTERRUPTED, withStore } from '../client-command.js';
import {
  ProgressLine,
  printJson,
  printLine,
  printResult,
  printWarning,
  sizeText,
} from '../output.js';
import { addCopyCommands } from './copy-commands.js';
import {
  type AccessFlags,
  accessOf,
  addAccessOptions,
  addPointOptions,
  createKeyFile,
  duration,
  locationIn,
  type PointFlags,
  rate,
} from './site-arguments.js';

interface SetFlags extends ClientFlags, AccessFlags {
  readonly every?: number;
  readonly keep?: number;
  readonly lock?: boolean;
  readonly rate?: number;
  readonly except?: string[] | false;
  readonly yes?: boolean;
}

type FollowFlags = ClientFlags & AccessFlags & PointFlags & { delay?: number; yes?: boolean };
type PromoteFlags = ClientFlags & { readonly detach?: boolean; readonly asIs?: boolean };

export function addSiteCommands(program: Command): void {
  const site = program
    .command('site')
    .description('keep a copy of everything at another site, and restore or follow it');
  const set = clientCommand(site, 'set', 'try a target, and start or change the copy');
  addAccessOptions(set, 'the file with the copy key; it is created if it is missing')
    .option('--every <time>', 'the pause between two points, from 1s; default: 1m', duration)
    .option('--keep <time>', 'how far back the points reach; default: 14d', duration)
    .option('--lock', 'lock the files, so that nobody can delete a point before --keep is over')
    .option('--no-lock', 'lock no further files')
    .option(
      '--rate <bytes>',
      'send at most this much in a second, such as 2MiB; 0 is no limit',
      rate,
    )
    .option(
      '--except <bucket>',
      'leave out the objects of this flat bucket; repeat it, or use commas, for all such buckets',
      (text: string, former?: string[] | false) => [...(former || []), ...text.split(',')],
    )
    .option('--no-except', 'copy every bucket again')
    .option(
      '--yes',
      'take over a copy from another store, or start anew where the copy has vanished',
    )
    .action(setSite);
  clientCommand(site, 'sync', 'wait until the copy has all earlier writes, or a standby has them')
    .option('--hand-over', 'make this store read-only first, so that another can be promoted')
    .action(sync);
  clientCommand(site, 'remove', 'stop the copy, and delete nothing').action((flags: ClientFlags) =>
    withStore(flags, async ({ admin }, signal) => {
      await admin.site.remove({ signal });
      const text = 'This store keeps no copy any more. Nothing was deleted at the target.';
      printResult<'site remove'>(flags, { isRemoved: true }, text);
    }),
  );
  addCopyCommands(site);
  const follow = clientCommand(site, 'follow', 'make this store a read-only standby of a copy');
  addPointOptions(addAccessOptions(follow))
    .option('--delay <time>', 'apply only points that are this old, such as 6h', duration)
    .option('--yes', 'replace the content that this store has')
    .action(followSite);
  clientCommand(site, 'promote', 'make a standby writable, as the primary of a new history')
    .option('--detach', 'for a drill: send neither files nor events, and leave the primary alone')
    .option('--as-is', 'do not apply the latest point first, as when the target is down')
    .action(promote);
}

function showProgress(line: ProgressLine): (status: SiteStatus) => void {
  return ({ role, movedBytes, leftBytes }) => {
    const left = leftBytes ? `, about ${sizeText(leftBytes)} left` : '';
    line.show(`${role === 'standby' ? 'Fetched' : 'Sent'} ${sizeText(movedBytes)}${left}`);
  };
}

/** A missing key file is created before the copy begins, and stays only if one may have begun. */
async function withKeyFile(
  site: SiteCopy,
  [url, { keyFile, yes }]: readonly [string, SetFlags],
  set: () => Promise<SiteStatus>,
): Promise<SiteStatus> {
  const location = locationIn(url);
  if (!isUrl(location) && isWithin(resolve(keyFile), location)) {
    throw badArgument('the key file must not be in the folder of the copy: name another place');
  }
  if (existsSync(keyFile)) return await set();
  if (!yes && (await site.status())?.url === location.replace(/\/+$/, '')) {
    throw badArgument(`${keyFile} does not exist. Give the key file with which this copy was made`);
  }
  createKeyFile(keyFile);
  let isUsed = true;
  try {
    return await set();
  } catch (error) {
    // A call that was interrupted, or has got no reply, may still take effect.
    const isRefusal = isStoreError(error) && !isStoreError(error, 'Unavailable', 'Closed');
    isUsed = !isRefusal && !(error instanceof CliError && error.message !== INTERRUPTED);
    throw error;
  } finally {
    const next = 'Keep it away from this machine too: without it, nobody can read the copy.';
    if (isUsed) printWarning(`${keyFile} has a new copy key. ${next}`);
    else rmSync(keyFile);
  }
}

/** The store finishes its work whether or not the command waits for it. */
function sayingNext(error: unknown): never {
  if (!(error instanceof CliError) || error.message !== INTERRUPTED) throw error;
  throw new CliError(`${INTERRUPTED}. The store continues, and \`site sync\` waits for it again`);
}

function setSite(url: string, flags: SetFlags): Promise<void> {
  return withStore(flags, async ({ admin }, signal) => {
    const { every: everyMs, keep: keepMs, lock: isLocked, rate: bytesPerSecond, yes } = flags;
    const except = flags.except === false ? [] : flags.except;
    const given = { everyMs, keepMs, isLocked, bytesPerSecond, except, takesOver: yes };
    const status = await withKeyFile(admin.site, [url, flags], async () =>
      admin.site.set({ ...accessOf(url, flags), ...given, signal }),
    );
    const { settings } = status;
    const text =
      `The store copies its changes to ${status.url} every ${durationText(settings.everyMs)}` +
      (settings.bytesPerSecond ? `, at up to ${sizeText(settings.bytesPerSecond)}/s` : '') +
      `. Points are ${settings.isLocked ? 'locked' : 'kept'} for ${durationText(settings.keepMs)}` +
      `${leftOutText(settings.except)}.`;
    printResult<'site set, site sync, site follow'>(flags, status, text);
  });
}

function sync(flags: ClientFlags & { readonly handOver?: boolean }): Promise<void> {
  return withStore(flags, async ({ admin }, signal) => {
    using progress = new ProgressLine();
    const onProgress = showProgress(progress);
    const status = await admin.site.sync({ handsOver: flags.handOver, onProgress, signal });
    progress.end();
    printStatus(flags, status);
    if (status.role === 'retired' && !flags.json) printLine('This store is read-only.');
  }).catch(sayingNext);
}

function printStatus(flags: ClientFlags, status: SiteStatus): void {
  printResult<'site set, site sync, site follow'>(flags, status, `${siteText(status)}.`);
  if (status.lacking === undefined) return;
  printWarning(`It lacks the bytes of ${status.lacking.keys.join(', ')}. See \`status\`.`);
  process.exitCode = ExitCode.FAILURE;
}

function followSite(url: string, flags: FollowFlags): Promise<void> {
  const { at: atMs, delay: delayMs, history, yes: discards } = flags;
  const options = { ...accessOf(url, flags), atMs, delayMs, history, discards };
  return withStore(flags, async ({ admin }, signal) => {
    using progress = new ProgressLine();
    const status = await admin.site.follow({
      ...options,
      onProgress: showProgress(progress),
      signal,
    });
    progress.end();
    printStatus(flags, status);
    if (flags.json) return;
    printLine("It is read-only until `site promote`, and has the primary's access keys.");
  }).catch(sayingNext);
}

function printPromotion(promotion: Promotion, flags: PromoteFlags): void {
  const { completeMs, lacking, except, isFrozen, revivedKeys } = promotion;
  const since = completeMs && `, with everything up to ${new Date(completeMs).toISOString()}`;
  printLine(`This store takes writes now${since ?? ''}.`);
  if (except) printLine(`The copy leaves out these buckets, which are empty: ${except.join(', ')}`);
  if (lacking) printWarning(`It lacks the bytes of ${lacking.keys.join(', ')}. See \`fsck\`.`);
  printLine(
    flags.detach
      ? 'It sends neither files nor events. `site remove` lets it send events again.'
      : 'It continues the copy in a new history. ' +
          'Any other primary becomes read-only when it sees that.',
  );
  if (isFrozen)
    printLine('Deletion and expiry are frozen until `unfreeze`. Check the lifecycle rules.');
  if (revivedKeys.length === 0) return;
  printLine(
    `These access keys were revoked or changed later, and work again: ${revivedKeys.join(', ')}`,
  );
}

function promote(flags: PromoteFlags): Promise<void> {
  return withStore(flags, async ({ admin }, signal) => {
    using progress = new ProgressLine();
    const options = { detaches: flags.detach, isAsIs: flags.asIs, signal };
    const promotion = await admin.site
      .promote({ ...options, onProgress: showProgress(progress) })
      .catch((cause) => {
        const isOfCopy = isStoreError(cause, 'InvalidConfiguration', 'AccessDenied', 'Corrupt');
        if (flags.asIs || !isOfCopy) throw cause;
        const next = 'To take over with the point that this store has, add --as-is';
        throw new StoreError(cause.reason, `${cause.message}. ${next}`, { cause });
      });
    if (promotion.lacking !== undefined) process.exitCode = ExitCode.FAILURE;
    progress.end();
    if (flags.json) printJson<'site promote'>(promotion);
    else printPromotion(promotion, flags);
  });
}
