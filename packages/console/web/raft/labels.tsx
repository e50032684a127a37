import type { GroupHealth, MemberReport } from '../../src/api/raft.js';
import { Badge, type Tone } from '../components/basics.js';
import { capitalized } from '../format.js';

const HEALTH: Record<GroupHealth, readonly [Tone, string]> = {
  healthy: ['good', 'Healthy'],
  warning: ['warning', 'Warning'],
  error: ['error', 'Error'],
  unknown: ['neutral', 'Checking'],
};

export const Health = ({ health }: { health: GroupHealth }) => (
  <Badge tone={HEALTH[health][0]}>{HEALTH[health][1]}</Badge>
);

type Role = MemberReport['role'];

export const roleText = (role: Role): string =>
  role === null ? 'No reply' : capitalized(role.toLowerCase());

export function roleTone(role: Role): Tone {
  if (role === null) return 'error';
  if (role === 'CANDIDATE') return 'warning';
  return role === 'LEADER' ? 'accent' : 'neutral';
}
