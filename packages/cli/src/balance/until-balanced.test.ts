import { themisError } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import { changeMembers } from './add-node.ts';
import { balancePath, untilBalanced } from './until-balanced.ts';

const terminal = { stderr: { write: () => true }, env: {} } as never;

test("keeps waiting through a node failure, and stops when the job's signature is rejected", async () => {
  const problems = ['node 2 does not answer', 'the signature is refused: 0A was revoked'];
  const client = {
    request: async () => ({ state: 'stuck', replicas: [], problem: problems.shift() }),
  };
  await expect(untilBalanced(client as never, terminal)).rejects.toThrow(/was revoked/);
});

const balanced = { state: 'balanced', ranges: [], replicas: [] };
const job = (state: string): object => ({ job: { id: 1, type: 'split', state } });

test('while only replicas move, their number is shown instead of a count of entities', async () => {
  const responses = [{ ...balanced, state: 'moving', replicas: [{}, {}] }, balanced];
  const lines: string[] = [];
  const recording = { stderr: { write: (text: string) => lines.push(text) }, env: {} } as never;
  await untilBalanced({ request: async () => responses.shift() } as never, recording);
  expect(lines).toEqual(['replicas still to place: 2\n']);
});

test.each([
  ['paused', { ...balanced, state: 'paused' }, /paused/],
  ['canceled', { ...balanced, ...job('cancelled') }, /job 1 was canceled/],
])('a job that is %s is not reported as done', async (_, response, reason) => {
  const client = { request: async () => response };
  await expect(untilBalanced(client as never, terminal, job('running') as never)).rejects.toThrow(
    reason,
  );
});

test.each([
  [[1, 2, 3, 4], /node 3 is still a member/],
  [[1, 2], /node 4 is not a member/],
])('a replacement that timed out fails if it ends with the members %j', async (ids, reason) => {
  const request = async (method: string, path: string): Promise<object> => {
    if (method === 'POST') throw themisError('REQUEST_TIMEOUT', { message: 'too slow' });
    return path === balancePath ? balanced : { nodes: [{ members: ids.map((id) => ({ id })) }] };
  };
  const change = { type: 'replace', id: 3, by: 4 };
  await expect(changeMembers({ request } as never, change, terminal)).rejects.toThrow(reason);
});

test.each([
  ['is still running', job('running')],
  ['has been cancelled', { ...balanced, ...job('cancelled') }],
])('adding a node succeeds although a rebalancing %s', async (_, last) => {
  const moving = { ...balanced, state: 'moving' };
  const responses = [
    { ...moving, ...job('running'), replicas: [{}] },
    { ...moving, ...last },
  ];
  const request = async (_method: string, path: string): Promise<object | undefined> =>
    path === balancePath ? responses.shift() : { nodes: [{ members: [{ id: 4 }] }] };
  await changeMembers({ request } as never, { type: 'add', id: 4 }, terminal);
  expect(responses).toEqual([]);
});
