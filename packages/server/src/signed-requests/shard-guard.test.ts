import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog, type Disk } from '@themisdb/base';
import { Admissions, moveOf, nodeStatus, ShardGuard, type NodeLimits } from '@themisdb/cluster';
import { afterAll, expect, test } from 'vitest';
import { makeConfig } from '../config/config.ts';
import { Certificates } from '../env/certificates.ts';
import { makeNodeEnv } from '../env/index.ts';
import { embedded, openData } from '../node/storage/open.ts';
import { TestCertificates } from '../testing/test-certificates.ts';
import { storedRequest } from '../testing/test-signed-requests.ts';
import { serializeSignedRequest, verifySerializedRequest } from './read-proof.ts';

// The test acts as a compromised manager: it forges the cluster state and tells real shards to move ranges.
const root = mkdtempSync(join(tmpdir(), 'themis-guard-'));
const certificates = new TestCertificates(root);
const admin = certificates.client('operator', 'admin');
const data = await openData('unused', { engine: 'memory', log: silentLog, shards: 3 });
const ranges = data.coordinator;
const world = {
  followAgain: async () => undefined,
  state: {},
  isRevoked: false,
  limits: {} as NodeLimits,
};
const trust = {
  current: Certificates.read(certificates.node(1)),
  isRevoked: () => world.isRevoked,
  clusterUuid: undefined,
};
const status = (): unknown =>
  nodeStatus({ replicas: data.shards, readiness: 'ok', store: data.store, version: '' });
const verified: number[] = [];
let members = [1];
const admissionsOn = (disk?: Disk): Admissions =>
  new Admissions({
    settings: makeConfig().cluster,
    disk,
    members: () => members,
    read: (proof) => verifySerializedRequest(proof, trust),
    onVerified: () => undefined,
  });
const guard = new ShardGuard({
  admissions: admissionsOn(),
  settings: makeConfig().cluster,
  nodes: {
    nodeId: 1,
    limitsOf: () => world.limits,
    addressOf: () => undefined,
    service: { status },
  } as never,
  shards: new Map(
    [...data.shards].map(([shard, replica]) => [
      shard,
      { replica, localReplica: replica } as never,
    ]),
  ),
  ranges,
  copy: world as never,
  read: (proof) => verifySerializedRequest(proof, trust),
  onVerified: (shard) => verified.push(shard),
  onRefused: () => undefined,
});
for (const [shard, replica] of data.shards) guard.watch(shard, replica);
afterAll(() =>
  embedded(data)
    .close()
    .then(() => rmSync(root, { recursive: true })),
);

const move = { from: 3, to: 2, first: 'f000000000000000', last: 'ffffffffffffffff' };
const asked = { from: 'shard-003', to: 'shard-002', first: 'f' };
const sign = (json: object, path = '/api/admin/rebalance', signer = admin): string =>
  serializeSignedRequest(storedRequest(signer, path, json));
const owner = async (): Promise<number> => {
  await ranges.refreshMap();
  return ranges.shardMap.shardOf(moveOf(move).range.start);
};

async function step(job: object): Promise<void> {
  world.state = { jobs: [{ id: 1, state: 'running', moves: [move], ...job }] };
  await ranges.moves.moveRange(moveOf(move)).next();
}

const mayOnlyRevoke = certificates.client('operator', 'olga', { capabilities: ['revoke'] });
const mayOnlyAdd = certificates.client('operator', 'otto', { capabilities: ['add_shard'] });
const foreign = new TestCertificates(root).client('operator', 'admin');

test.each([
  ['that has ended', { proof: sign(asked), state: 'cancelled' }, /no running job/],
  ['without a signature', {}, /no operator has signed/],
  ['that claims to be automatic', { isAutomatic: true }, /no operator has signed/],
  ['with rubbish for an order', { proof: '[' }, /signature is refused/],
  [
    'whose order was changed',
    { proof: sign({ ...asked, to: 'shard-001' }).replace('shard-001', 'shard-002') },
    /another request/,
  ],
  ['of a foreign operator', { proof: sign(asked, undefined, foreign) }, /not that of an operator/],
  [
    'of an operator who may not move',
    { proof: sign(asked, undefined, mayOnlyRevoke) },
    /capability rebalance/,
  ],
  ['signed as a dry run', { proof: sign({ ...asked, dry_run: true }) }, /requests neither/],
  ['signed as a pause', { proof: sign({}, '/api/admin/rebalance/pause') }, /requests neither/],
  [
    'signed as an empty shard',
    { proof: sign({ empty: true }, '/api/admin/shards') },
    /not what its operator/,
  ],
  [
    'signed as a new shard by an operator who may not move',
    { proof: sign({}, '/api/admin/shards', mayOnlyAdd) },
    /rebalance/,
  ],
  ['signed as an undo', { proof: sign({}, '/api/admin/rebalance/undo') }, /not what its operator/],
  ['signed for fewer tokens', { proof: sign({ ...asked, first: 'f8' }) }, /not what its operator/],
  [
    'signed for another target',
    { proof: sign({ ...asked, to: 'shard-001' }) },
    /not what its operator/,
  ],
  [
    'that moves other tokens',
    { proof: sign({}), moves: [{ ...move, first: 'f800000000000000' }] },
    /shard-003, refuses/,
  ],
  [
    'that moves them elsewhere',
    { proof: sign({}), moves: [{ ...move, to: 1 }] },
    /shard-002, refuses/,
  ],
])('shards give no token away for a job %s', async (_, job, reason) => {
  await expect(step(job)).rejects.toThrow(reason);
  expect(await owner()).toBe(3);
});

test('source and target obey a signed request for one job, within their certificates, until it is revoked', async () => {
  const proof = sign(asked);
  verified.length = 0;
  await step({ proof });
  expect([await owner(), verified]).toEqual([2, [3, 2]]);
  await expect(step({ proof, id: 2 })).rejects.toThrow(/used for another job/);
  world.limits = { tokens: { start: 0n, end: moveOf(move).range.start } };
  await expect(step({ proof })).rejects.toThrow(/certificate does not allow/);
  world.isRevoked = true;
  await expect(step({ proof })).rejects.toThrow(/was revoked/);
  Object.assign(world, { limits: {}, isRevoked: false });
});

test('a shard accepts no unauthorized node, and gives up no replica that it needs', async () => {
  const remove = (): Promise<void> => guard.checkMembers(2, { type: 'remove', nodeId: 1 });
  world.state = {};
  await expect(guard.checkMembers(2, { type: 'add', nodeId: 9 })).rejects.toThrow(
    /authorized node 9 to join/,
  );
  await expect(remove()).rejects.toThrow(/needs its replica/);
  for (const proof of [undefined, sign({ type: 'remove', id: 2 }, '/api/admin/members')]) {
    world.state = { leaving: [1], dismissals: { 1: proof } };
    await expect(remove()).rejects.toThrow(/no operator has authorized node 1/);
  }
});

const [membersPath, shardsPath] = ['/api/admin/members', '/api/admin/shards'];
const review = (admissions: Admissions, state: object = {}): Promise<number> =>
  admissions.review({ version: 1, shards: 3, leaving: [], lost: [], ...state } as never, 3);

test.each<[string, (json: object, path: string) => string | undefined, RegExp]>([
  ['no order', () => undefined, /no signature/],
  ['a foreign order', (json, path) => sign(json, path, foreign), /not that of an operator/],
  ['an order without the capability', (json, path) => sign(json, path, mayOnlyRevoke), /add_shard/],
  [
    'an order for another one',
    (json, path) => sign({ ...json, id: 5, shard_id: 'shard-005' }, path),
    /different operation/,
  ],
  ['an order to leave', () => sign({ type: 'remove', id: 4 }, membersPath), /different operation/],
])('a node accepts neither a member nor a shard with %s', async (_, forge, reason) => {
  const admissions = admissionsOn();
  members = [1];
  await review(admissions);
  members = [1, 4];
  const state = {
    admissions: { 4: forge({ type: 'add', id: 4 }, membersPath) },
    shards: 4,
    shardOrders: { 4: forge({}, shardsPath) },
  };
  expect(await review(admissions, state)).toBe(3);
  expect(admissions.refusal).toMatch(reason);
  expect(() => admissions.mustInclude(4)).toThrow(reason);
});

test('the effect of a signed request outlasts its operator and a restart, and applies only once', async () => {
  const { disk } = makeNodeEnv({ dataRoot: root, log: silentLog });
  const next = sign({}, shardsPath);
  const state = {
    admissions: { 4: sign({ type: 'replace', id: 2, by: 4 }, membersPath) },
    shards: 4,
    shardOrders: { 4: next, 5: next, 7: sign({ shard_id: 'shard-007' }, shardsPath) },
  };
  members = [1];
  await review(admissionsOn(disk), state);
  const restarted = admissionsOn(disk);
  world.isRevoked = true;
  expect(await review(restarted, state)).toBe(4);
  restarted.mustInclude(4);
  world.isRevoked = false;

  await review(restarted, { leaving: [4] });
  expect(await review(restarted, { ...state, shards: 5 })).toBe(4);
  expect(() => restarted.mustInclude(4)).toThrow(/already used/);
  expect(await review(restarted, { ...state, shards: 7, initialVoters: [1, 4] })).toBe(4);
  expect(await review(restarted, { ...state, shards: 7, initialVoters: [1] })).toBe(7);
});
