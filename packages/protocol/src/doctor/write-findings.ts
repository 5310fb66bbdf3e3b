import type { ShardKeyProposal, ShardKeysBody } from '../statements.ts';
import type { Finding } from './incident-findings.ts';

export interface BusyLeader {
  readonly shard_id: string;
  readonly writes_per_second: number;
}

const findingsMax = 3;

/** Names the whole tables that keep a leader busy, with the statements that spread their writes. */
export function writeFindings(busy: BusyLeader, { proposals }: ShardKeysBody): Finding[] {
  return proposals
    .filter(({ shard_id }) => shard_id === busy.shard_id)
    .slice(0, findingsMax)
    .map((proposal) => ({
      check: 'OneLeaderWrites',
      severity: 'warning',
      title: `One leader takes all writes to ${proposal.tables.join(', ')} in ${proposal.namespace}`,
      advice: `${busy.shard_id} commits ${busy.writes_per_second} transactions a second. ${remedyOf(proposal)}`,
      statements: proposal.statements,
    }));
}

function remedyOf({ shard_key, searches, searches_by_key }: ShardKeyProposal): string {
  if (shard_key === undefined)
    return 'Dividing the table spreads its writes, but its other indexes then ask every shard:';
  const share = Math.floor((100 * searches_by_key) / searches);
  const use = searches === 0 ? '' : `, on which ${share} % of the recorded searches filter`;
  return `To spread the writes, add the shard key ${shard_key}${use}:`;
}
