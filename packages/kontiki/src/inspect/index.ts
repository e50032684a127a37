/**
 * Inspects a running group of Kontiki or Ratis servers: the reports of `kontiki status`, `top` and
 * `doctor`, as data.
 *
 * @module kontiki/inspect
 */
export {
  ClusterSurveyor,
  type ClusterSurveyorOptions,
  type ServerView,
} from './cluster-surveyor.js';
export { diagnose } from './diagnose.js';
export { discoverMembers } from './discover-members.js';
export type { Cause, Finding } from './finding.js';
export { groupFindings } from './group-findings.js';
export { memberFindings } from './member-findings.js';
export { type GroupRates, type MemberRates, ratesBetween } from './rates.js';
export { recent } from './recent.js';
export { type GroupStatus, type MemberStatus, statusOf } from './status.js';
export { storageFindings } from './storage-findings.js';
export {
  configurationOf,
  type MemberView,
  type Survey,
  Surveyor,
  type SurveyorOptions,
  type UnavailableReason,
} from './survey.js';
