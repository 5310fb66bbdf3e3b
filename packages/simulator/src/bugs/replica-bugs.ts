import { foundBy, type PlantedBug } from './planted-bug.ts';

const ownReplica = 'simulator/src/own-replica.test.ts';
const shipping = 'simulator/src/shipping.test.ts';

/** Bugs of statements that run on their node's own replica, or are shipped to a leader. */
export const replicaBugs: readonly PlantedBug[] = [
  foundBy(
    'storage/src/participant/handover.test.ts',
    'own replica: a leader pins during its handover',
    [
      'storage/src/participant/participant.ts',
      'if (confirm !== undefined && !pipeline.isServing) return undefined;',
      '',
    ],
  ),
  foundBy('cluster/src/leadership/leadership.test.ts', 'own replica: the term is not compared', [
    'cluster/src/leadership/leadership.ts',
    'proof.term !== this.replica.leadingTerm',
    'this.replica.leadingTerm === undefined',
  ]),
  foundBy(
    'replication/src/replica/reads.test.ts',
    'own replica: a learner counts towards the majority',
    [
      'replication/src/replica/group.ts',
      'voters.filter((id) => replicas.includes(id)).length',
      'replicas.length',
    ],
  ),
  foundBy(ownReplica, 'own replica: a read joins a round that began before it arrived', [
    'replication/src/replica/reads.ts',
    '    this.#queued.push(waiter);',
    '    ((this.#rounds.values().next().value?.waiters as Waiter[]) ?? this.#queued).push(waiter);',
  ]),
  foundBy(ownReplica, 'own replica: a range is missing from the lock request', [
    'coordinator/src/read/shard-reads.ts',
    'ranges.concat(keys.map(rangeOfKey))',
    'keys.map(rangeOfKey)',
  ]),
  foundBy(ownReplica, 'own replica: an UPDATE that matches no row is not checked', [
    'coordinator/src/read/distributed-view.ts',
    'if (this.#unconfirmed !== undefined) return this.confirmOwnReplica();',
    'if (this.#unconfirmed !== undefined) return undefined;',
  ]),
  foundBy(ownReplica, 'own replica: a repeated statement does not catch up', [
    'coordinator/src/transaction/locks/pessimistic-locks.ts',
    'if (this.#isLeaderKnown) return true;',
    "if (this.#isLeaderKnown || (reads === 'speculative' && !isSpeculative)) return true;",
  ]),
  foundBy(ownReplica, 'own replica: a notice leaves before the check', [
    'sql-session/src/routines/interpreter.ts',
    'yield* awaited(this.#execution.confirmReads());',
    '',
  ]),
  foundBy(ownReplica, 'own replica: a new leader reuses the block of a sequence', [
    'coordinator/src/sequences/blocks.ts',
    '{ next: (own ?? state).next,',
    '{ next: (old ?? state).next,',
  ]),
  foundBy(
    ownReplica,
    'own replica: a copy is pinned before it has the state of the leader',
    [
      'cluster/src/shards/leader-shard.ts',
      "await replica.awaitReadable({ type: 'atLeast', timestamp }, { timeoutMs: copyWaitMs });",
      '',
    ],
    [
      'storage/src/participant/participant.ts',
      'views.current.timestamp < head.timestamp ? undefined : ',
      '',
    ],
  ),
  foundBy(shipping, 'own replica: a shipped commit is repeated', [
    'server/src/requests/sql-requests.ts',
    'if (statement.isWrite && (signal.aborted || mayHaveTakenEffect(error)))',
    'if (statement.isWrite && signal.aborted)',
  ]),
  foundBy(shipping, 'own replica: the role is not shipped', [
    'sql-session/src/statement/shipping.ts',
    'settings: parameters.export(),',
    "settings: parameters.export().filter(([name]) => name !== 'role'),",
  ]),
];
