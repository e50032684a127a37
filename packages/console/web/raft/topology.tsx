import type { GroupReport, MemberReport } from '../../src/api/raft.js';
import { count, visible } from '../format.js';
import { roleText, roleTone } from './labels.js';

const BOX = { width: 132, height: 56 };
const STEP = 156;
const ROWS = { leader: 38, others: 196 };
const MIN_WIDTH = 420;
const MAX_LABEL = 13;

function Member({ member: { id, role }, x, y }: { member: MemberReport; x: number; y: number }) {
  const letters = [...visible(id)];
  const label =
    letters.length > MAX_LABEL ? `${letters.slice(0, MAX_LABEL - 1).join('')}…` : letters.join('');
  return (
    <g class={`member ${roleTone(role)}`} transform={`translate(${x} ${y})`}>
      <title>{visible(id)}</title>
      <rect x={-BOX.width / 2} y={-BOX.height / 2} {...BOX} rx="12" />
      <text class="id" y="-3">
        {label}
      </text>
      <text y="15">{roleText(role)}</text>
    </g>
  );
}

function Link({
  member,
  group,
  from,
  to,
}: {
  member: MemberReport;
  group: GroupReport;
  from: number;
  to: number;
}) {
  const [top, bottom] = [ROWS.leader + BOX.height / 2, ROWS.others - BOX.height / 2];
  const middle = (top + bottom) / 2;
  const isFollowing = member.role !== null && member.follows === group.leader;
  const activity = (group.commitsPerSecond ?? 0) > 0 ? 'flowing' : '';
  const lag = member.lag ? `${count(member.lag)} behind` : 'in sync';
  const broken = member.role === null ? 'unknown' : 'not following';
  return (
    <g class={`link ${isFollowing ? activity : 'broken'}`}>
      <path d={`M${from} ${top}C${from} ${middle} ${to} ${middle - 12} ${to} ${bottom - 7}`} />
      {isFollowing && <path class="head" d={`M${to - 4} ${bottom - 9}h8l-4 7z`} />}
      <text x={to} y={ROWS.others + BOX.height / 2 + 20}>
        {isFollowing ? lag : broken}
      </text>
    </g>
  );
}

/** Who leads, and whom it replicates to. */
export function Topology({ group }: { group: GroupReport }) {
  const leader = group.members.find(({ id }) => id === group.leader);
  const others = group.members.filter((member) => member !== leader);
  const width = Math.max(MIN_WIDTH, others.length * STEP);
  const step = width / Math.max(1, others.length);
  const xOf = (index: number) => (index + 0.5) * step;
  const followers = others.filter(({ follows }) => follows === leader?.id).map(({ id }) => id);
  const label = leader
    ? `${leader.id} leads, and replicates to ${followers.join(', ') || 'nobody'}`
    : 'No leader';
  return (
    <svg
      class="topology"
      viewBox={`0 0 ${width} ${others.length === 0 ? 76 : 252}`}
      role="img"
      aria-label={visible(label)}
    >
      {leader &&
        others.map((member, index) => (
          <Link key={member.id} member={member} group={group} from={width / 2} to={xOf(index)} />
        ))}
      {leader ? (
        <Member member={leader} x={width / 2} y={ROWS.leader} />
      ) : (
        <text class="vacant" x={width / 2} y={ROWS.leader + 24}>
          No leader
        </text>
      )}
      {others.map((member, index) => (
        <Member key={member.id} member={member} x={xOf(index)} y={ROWS.others} />
      ))}
    </svg>
  );
}
