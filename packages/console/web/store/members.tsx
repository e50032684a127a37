import type { MemberStatus, Membership } from '../../src/api/operations.js';
import { Badge, Card, Name, Table } from '../components/basics.js';
import { capitalized, count, duration, NONE } from '../format.js';

const TROUBLE = { behind: 'warning', failed: 'error', unreachable: 'error' } as const;

function offset(ms: number | null): string {
  if (ms === null) return NONE;
  const size = Math.abs(ms);
  if (size === 0) return '0 ms';
  return `${ms < 0 ? '−' : '+'}${size < 10_000 ? `${count(size)} ms` : duration(size)}`;
}

function Role({ member }: { member: Membership | null }) {
  if (member === null) return <>{NONE}</>;
  const { role, health, lag } = member;
  return (
    <span class="chips">
      <Badge tone={role === 'leader' ? 'accent' : 'neutral'}>{capitalized(role)}</Badge>
      {health !== null && health !== 'healthy' && (
        <Badge tone={TROUBLE[health]}>{capitalized(health)}</Badge>
      )}
      {lag !== null && <span class="detail">lag {count(lag)}</span>}
    </span>
  );
}

export const MemberTable = ({ members }: { members: readonly MemberStatus[] }) => (
  <Card title="Members" aside="Lag is in log entries. Clocks are compared with the OM's time.">
    <Table head={['Node', 'Zone', 'Release', 'OM', 'SCM', '#Clock']}>
      {members.map(({ id, address, hasReplied, zone, release, om, scm, clockOffsetMs }) => (
        <tr key={id}>
          <td class="mono">
            <Name text={address} />
          </td>
          <td>
            <Name text={zone ?? NONE} />
          </td>
          <td>
            {hasReplied ? (
              <Name text={release ?? 'Earlier'} />
            ) : (
              <Badge tone="error">No reply</Badge>
            )}
          </td>
          <td>
            <Role member={om} />
          </td>
          <td>
            <Role member={scm} />
          </td>
          <td class="number">{offset(clockOffsetMs)}</td>
        </tr>
      ))}
    </Table>
  </Card>
);
