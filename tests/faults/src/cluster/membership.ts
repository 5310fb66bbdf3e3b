import { untilSuccess } from '@themisdb/testing/until';
import { HttpClient, type Response } from '../clients/http-client.ts';

/** The ids of a failed node and its replacement. */
export interface Replacement {
  readonly id: number;
  readonly by: number;
}

interface Member {
  readonly id: number;
  readonly is_voter: boolean;
}

const changeTimeoutMs = 60_000;
const pauseMs = 100;

/**
 * Requests a replacement as an operator would. It retries while the request is refused, because the new
 * node may not be connected yet, and resolves an unknown outcome by reading the topology.
 */
export async function replaceMember(urls: readonly string[], change: Replacement): Promise<void> {
  const http = new HttpClient({ endpoints: urls, first: 0, timeoutMs: changeTimeoutMs });
  const json = { type: 'replace', ...change };
  const attempt = async (): Promise<void> => {
    const response = await http.send('POST', '/api/admin/members', { json });
    if (isReplaced(membersIn(response) ?? (await membersOf(http)), change)) return;
    http.next();
    throw new Error(textOf(change, response));
  };
  try {
    await untilSuccess(attempt, { pauseMs, timeoutMs: changeTimeoutMs });
  } finally {
    http.close();
  }
}

function isReplaced(members: readonly Member[], { id, by }: Replacement): boolean {
  const comes = members.find((member) => member.id === by);
  return comes?.is_voter === true && members.every((member) => member.id !== id);
}

function membersIn(response: Response): readonly Member[] | undefined {
  if (response.type !== 'response' || response.status !== 200) return undefined;
  return (response.body as { members: Member[] }).members;
}

/** Returns the members as known to the leader, or none if there is no leader. */
async function membersOf(http: HttpClient): Promise<readonly Member[]> {
  const response = await http.send('GET', '/api/admin/cluster');
  if (response.type !== 'response' || response.status !== 200) return [];
  const { leader, nodes } = response.body as {
    leader: number | null;
    nodes: { id: number; members?: Member[] }[];
  };
  return nodes.find(({ id }) => id === leader)?.members ?? [];
}

function textOf({ id, by }: Replacement, response: Response): string {
  return `node ${by} did not take the place of node ${id}: ${JSON.stringify(response)}`;
}
