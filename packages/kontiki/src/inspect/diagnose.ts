import type { Finding } from './finding.js';
import { groupFindings } from './group-findings.js';
import { memberFindings } from './member-findings.js';
import { stateFindings } from './reported.js';
import type { Survey } from './survey.js';

/** All that `kontiki doctor` finds in a survey, together with `others`; errors first. */
export function diagnose(survey: Survey, others: readonly Finding[] = []): Finding[] {
  const ofMembers = memberFindings(survey.members);
  const findings = [
    ...groupFindings(survey, ofMembers),
    ...stateFindings(survey),
    ...others,
    ...ofMembers,
  ];
  return [
    ...findings.filter(({ severity }) => severity === 'error'),
    ...findings.filter(({ severity }) => severity === 'warning'),
  ];
}
