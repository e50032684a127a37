/** What `status` finds about the copy at another site. */
import { isStoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { counted, durationText, sizeText } from '../../model/text.js';
import type { OmSite, SiteDescription, SiteStatus } from '../../rpc/api/site-api.js';
import type { CallOptions, ServiceClient } from '../../rpc/control/service.js';

const DAY_MS = 86_400_000;
const LEAST_WAIT_MS = 600_000;

/** Empty also if the leader runs 0.4.0 or earlier. */
export async function readSite(
  om: ServiceClient<OmSite>,
  options: CallOptions,
): Promise<SiteDescription> {
  try {
    return await om.call('describeSite', {}, options);
  } catch (error) {
    if (isStoreError(error, 'NotSupported')) return {};
    throw error;
  }
}

const timeText = (timeMs: number): string => new Date(timeMs).toISOString();

/** A further sentence, if the copy leaves out any bucket. */
export function leftOutText(except: readonly string[] | undefined): string {
  if (except === undefined) return '';
  return `. It leaves out the bucket${except.length > 1 ? 's' : ''} ${except.join(', ')}`;
}

/** One sentence on how far the copy, or the standby, has come. */
export function siteText({ role, url, completeMs, leftBytes, settings }: SiteStatus): string {
  const subject = role === 'standby' ? `This standby of ${url}` : `The copy at ${url}`;
  const state =
    completeMs === undefined ? 'is not complete' : `has everything up to ${timeText(completeMs)}`;
  const left = leftBytes ? `. A base has about ${sizeText(leftBytes)} left to examine or send` : '';
  return `${subject} ${state}${leftOutText(settings.except)}${left}`;
}

export const DETACHED = finding(
  'SiteDetached',
  {},
  'This store was promoted for a drill, so it keeps no copy and sends no events',
  'If it is to stay in use, run `kontiki-objectstore site remove`, or `site set` with a new URL',
);

function delayFindings(site: SiteStatus): Finding[] {
  const { waitedMs, failure, settings } = site;
  const warningMs = Math.max(LEAST_WAIT_MS, 10 * settings.everyMs);
  if (waitedMs < warningMs) {
    if (failure === undefined) return [];
    return [
      finding('SiteFailing', {}, `${siteText(site)}, and its last round has failed`, failure),
    ];
  }
  // A first copy may take weeks, and there is nothing to do about it while it makes progress.
  const isFirst = site.completeMs === undefined && failure === undefined;
  const code = waitedMs < warningMs + DAY_MS || isFirst ? 'SiteBehind' : 'SiteFarBehind';
  const what = `${siteText(site)}. It has been behind for ${durationText(waitedMs)}`;
  return [
    finding(code, {}, what, failure ?? 'Wait, or raise --rate or the bandwidth to the target'),
  ];
}

export function siteFindings(site: SiteStatus | undefined, nowMs: number): Finding[] {
  if (site === undefined) return [];
  const { role, lacking, verification, supersededBy, settings, lockedUntilMs } = site;
  const findings = delayFindings(site);
  if (lacking !== undefined) {
    const more = lacking.count > lacking.keys.length ? ', and perhaps of others' : '';
    const subject = role === 'standby' ? 'This standby' : 'The last point of the copy';
    const what = `${subject} lacks the bytes of ${lacking.keys.join(', ')}${more}`;
    const next =
      role === 'standby'
        ? 'Run `kontiki-objectstore site verify` on the copy, and `status` at the primary'
        : 'Start the nodes that are down, or run `kontiki-objectstore fsck`. Rounds try again';
    findings.push(finding('SiteLacksObjects', {}, what, next));
  }
  if (verification?.damagedFiles) {
    const what = `The copy has ${counted(verification.damagedFiles, 'missing or corrupt file')}`;
    const next =
      'The store sends again what it still has. `kontiki-objectstore site verify` names the ' +
      'earlier points that stay damaged. Check the target, and any lifecycle rule of its bucket';
    findings.push(finding('SiteDamaged', {}, what, next));
  }
  if (
    role === 'primary' &&
    lockedUntilMs !== undefined &&
    lockedUntilMs < nowMs + settings.keepMs
  ) {
    const what = `Some files of the copy are locked only until ${timeText(lockedUntilMs)}`;
    const next = site.failure ?? 'Wait for the base, after which the locks are extended';
    findings.push(finding('SiteLockBehind', {}, what, next));
  }
  if (role === 'retired') {
    const why = supersededBy
      ? `another store was promoted (${supersededBy})`
      : 'it has handed over';
    const next =
      'Make it a standby with `kontiki-objectstore site follow`, or the primary again with ' +
      '`site promote`';
    findings.push(finding('SiteRetired', {}, `This store is read-only, because ${why}`, next));
  }
  return findings;
}
