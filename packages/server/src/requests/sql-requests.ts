import { Cancellation, hasCode, isThemisError } from '@themisdb/base';
import { mayHaveTakenEffect, unknownOutcome, type ClusterRequest } from '@themisdb/cluster';
import { embeddedCaller, Session, type Owner } from '@themisdb/database';
import { errorFromProblem, type Problem, type SqlResponse } from '@themisdb/protocol';
import {
  runJsonStatement,
  runShipped,
  type ForwardedStatement,
  type ShippedResult,
  type ShippedStatement,
  type SqlSessionOptions,
} from '@themisdb/sql-session';
import { normalizeSql } from '@themisdb/sql';
import { cancelledByUser, sqlOperation } from '../contract/sql-connections.ts';
import { brokenInvariant } from './broken-invariant.ts';
import {
  audited,
  auditOperation,
  authorize,
  recordFailure,
  type ClientRequest,
} from './pipeline.ts';
import { problemOf } from './problem.ts';
import type { Services } from './services.ts';
import { monitorOf } from './monitoring.ts';

/** Writes one audit entry for each object that a commit of the request drops or empties, and for each change of access. */
export function auditErasures(request: ClientRequest): NonNullable<SqlSessionOptions['audited']> {
  return (events, commit) => {
    if (events[0]?.operation === 'erase')
      return audited(request, 'PERSON_ERASED', [{ ...events[0] }], commit);
    const record = (isAccess: boolean, work: () => Promise<unknown>): Promise<unknown> => {
      const details = events
        .filter(({ operation }) => (operation === 'access') === isAccess)
        .map((each) => ({ ...each }));
      return details.length === 0
        ? work()
        : audited(request, isAccess ? 'ACCESS_CHANGED' : 'COLLECTION_DROPPED', details, work);
    };
    return record(true, () => record(false, commit));
  };
}

/** Counts the request as a read or a write, and audits each of its statements. */
export function observeStatements(
  request: ClientRequest,
): NonNullable<SqlSessionOptions['beforeStatement']> {
  return (kind, text) => {
    if (kind === 'write') request.kind = 'writes';
    else if (kind === 'read') request.kind ??= 'reads';
    return auditOperation(request, kind, () => ({
      statement: normalizeSql(text),
    }));
  };
}

/** The message with which a node forwards a statement of one of its connections. */
interface StatementMessage extends Owner {
  readonly statement: ForwardedStatement | ShippedStatement<string>;
  readonly address: string;
  readonly requestId: string;
}

interface CancelMessage {
  /** The `requestId` of a statement that the same node has sent. */
  readonly cancel: string;
}

export type StatementOutcome =
  | { readonly value: SqlResponse; readonly isLeadershipConfirmed: boolean }
  | { readonly problem: Problem; readonly isLeadershipConfirmed?: undefined };

/** Runs a statement of a connection on the leader of the catalog shard. */
export async function forwardStatement(
  request: ClientRequest,
  statement: ForwardedStatement,
  signal: AbortSignal,
): Promise<SqlResponse> {
  const outcome = await request.services.cluster.requests.atLeader(
    routed(request, statement, signal),
  );
  if ('value' in outcome) return outcome.value;
  throw errorOf(outcome.problem);
}

const toBase64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const fromBase64 = (text: string): Uint8Array => Buffer.from(text, 'base64');

interface ShippedOutcome {
  readonly result?: ShippedResult<string> | undefined;
  readonly problem?: Problem;
}

/** How long a cancelled write waits for its outcome. */
const cancelMsMax = 2000;

/** Unlike an aborted call, a write that is cancelled by a message still gets its response. */
async function sendWrite(
  { cluster: { nodes }, env }: Services,
  node: number,
  message: StatementMessage,
  signal: AbortSignal,
): Promise<unknown> {
  const call = new Cancellation();
  const cancel = (): void => {
    call.after(env.timers, cancelMsMax, () => signal.reason);
    nodes
      .statementAt(node, { cancel: message.requestId } satisfies CancelMessage, call.signal)
      .catch(() => undefined);
  };
  signal.addEventListener('abort', cancel);
  try {
    return await nodes.statementAt(node, message, call.signal);
  } finally {
    signal.removeEventListener('abort', cancel);
    call.end();
  }
}

/** Runs a statement of a connection on the leader of its data. Returns undefined if it has had no effect. */
export async function shipStatement(
  { services, principal, namespace, requestId, transport: { address } }: ClientRequest,
  node: number,
  statement: ShippedStatement,
  signal: AbortSignal,
): Promise<ShippedResult | undefined> {
  const message: StatementMessage = {
    statement: { ...statement, values: toBase64(statement.values) },
    principal,
    namespace,
    address,
    requestId,
  };
  signal.throwIfAborted();
  let outcome: ShippedOutcome;
  try {
    outcome = (await (statement.isWrite
      ? sendWrite(services, node, message, signal)
      : services.cluster.nodes.statementAt(node, message, signal))) as ShippedOutcome;
  } catch (error) {
    if (statement.isWrite && (signal.aborted || mayHaveTakenEffect(error)))
      throw unknownOutcome(error as Error);
    signal.throwIfAborted();
    if (
      !isThemisError(error) ||
      (statement.isWrite && !hasCode(error, 'CONNECTION_FAILED', 'SHUTTING_DOWN', 'NO_LEADER'))
    )
      throw error;
    return undefined;
  }
  const { result, problem } = outcome;
  const error = problem && errorOf(problem);
  if (hasCode(error, 'SHUTTING_DOWN')) {
    if (statement.isWrite) throw unknownOutcome(error);
    return undefined;
  }
  if (result === undefined && error !== undefined) throw error;
  return result && { ...result, error, values: fromBase64(result.values) };
}

/** Returns the other end of `forwardStatement` and `shipStatement`. */
export function statementServer(
  services: Services,
): (
  message: unknown,
  from: { readonly node: number; readonly signal: AbortSignal },
) => Promise<unknown> {
  const running = new Map<string, Cancellation>();
  return async (received, { node, signal }) => {
    const message = received as StatementMessage | CancelMessage;
    if ('cancel' in message)
      return running.get(`${node} ${message.cancel}`)?.abort(cancelledByUser());
    const key = `${node} ${message.requestId}`;
    const cancellation = new Cancellation().follow(signal).follow(services.stopNow);
    running.set(key, cancellation);
    try {
      return await serveStatement(services, message, node, cancellation.signal);
    } finally {
      running.delete(key);
      cancellation.end();
    }
  };
}

async function serveStatement(
  services: Services,
  { statement, address, principal, namespace, requestId }: StatementMessage,
  node: number,
  signal: AbortSignal,
): Promise<StatementOutcome | ShippedOutcome> {
  const request: ClientRequest = {
    ...sqlOperation,
    services,
    principal,
    namespace,
    requestId,
    transport: { address, forwardedBy: node, relayedBy: `node ${node}` },
    arrivedMs: services.env.clock.monotonicMs(),
    wait: (turn) => turn,
  };
  let result: ShippedOutcome['result'];
  try {
    await authorize(request, 'query:run');
    if (!('signature' in statement))
      return await services.cluster.requests.atLeader(routed(request, statement, signal));
    const { error, values, ...rest } = await runShipped(
      services.sql,
      embeddedCaller(namespace, principal, signal),
      { ...statement, values: fromBase64(statement.values) },
    );
    result = { ...rest, values: toBase64(values) };
    if (error !== undefined) throw error;
    return { result };
  } catch (error) {
    const { problem } = problemOf(error, requestId);
    const broken = brokenInvariant(error);
    recordFailure(request, error, problem);
    if (broken !== undefined) services.onBrokenInvariant(broken);
    return { problem, result };
  }
}

function routed(
  request: ClientRequest,
  statement: ForwardedStatement,
  signal: AbortSignal,
): ClusterRequest<StatementOutcome> {
  const {
    services: { sql, database, cluster },
    principal,
    namespace,
    requestId,
    transport: { address, forwardedBy },
  } = request;
  return {
    forwardedBy,
    isKeyed: false,
    isRepeatable: true,
    signal,
    presence: signal,
    get isClientGone() {
      return signal.aborted;
    },
    remainingMs: () => Infinity,
    async run() {
      const session = new Session(database, embeddedCaller(namespace, principal, signal));
      const { value, isLeadershipConfirmed } = await runJsonStatement(sql, session, {
        ...statement,
        audited: auditErasures(request),
        monitor: monitorOf(request),
      });
      return { value, isLeadershipConfirmed };
    },
    async forward(node) {
      const message: StatementMessage = { statement, principal, namespace, address, requestId };
      const response = (await cluster.nodes.statementAt(node, message, signal)) as StatementOutcome;
      const error = 'problem' in response ? errorOf(response.problem) : undefined;
      return {
        response,
        refusal: hasCode(error, 'NOT_LEADER', 'UNKNOWN_OUTCOME') ? error : undefined,
      };
    },
  };
}

function errorOf(problem: Problem): Error {
  return errorFromProblem(problem, problem.status);
}
