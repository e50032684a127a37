import type { Message } from './messages.test-support.js';
import type { SimNode } from './node.test-support.js';

/** Loses a message: its call fails or its stream breaks. */
export function loseMessage(nodes: ReadonlyMap<string, SimNode>, message: Message): void {
  const { from, to } = message;
  if (message.kind === 'vote') {
    const { electionId, incarnation } = message;
    const reply = { from: to, to: from, incarnation, electionId, reply: undefined };
    nodes.get(from)?.receive({ kind: 'voteReply', ...reply });
  } else if (message.kind === 'append') breakStream(nodes, from, to);
  else if (message.kind === 'appendReply') breakStream(nodes, to, from);
}

/** The stream of a leader's appender to a peer ends with an error. */
export function breakStream(
  nodes: ReadonlyMap<string, SimNode>,
  leader: string,
  peer: string,
): void {
  const node = nodes.get(leader);
  if (node?.up === true && !node.closed) node.endStream(peer);
}
