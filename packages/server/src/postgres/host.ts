import type { Principal } from '@themisdb/database';
import type { CancelKey } from '@themisdb/pgwire';
import type { Problem } from '@themisdb/protocol';
import type { SqlSessionOptions } from '@themisdb/sql-session';
import type { ServerLimits } from '../config/server-config.ts';
import type { ClientRequest } from '../requests/pipeline.ts';
import type { Services } from '../requests/services.ts';
import type { ServedRequest } from '../telemetry/otlp-tracer.ts';
import type { ClientFacts } from './startup.ts';
import type { Wire } from './wire.ts';

/** The components that a server and an embedded database both have. */
export interface SqlServices extends Pick<
  Services,
  | 'env'
  | 'database'
  | 'sql'
  | 'sqlConnections'
  | 'isAllowed'
  | 'tracer'
  | 'stopping'
  | 'stopNow'
  | 'onBrokenInvariant'
  | 'onBug'
> {
  readonly config: {
    readonly limits: Pick<ServerLimits, 'receiveTimeoutMs' | 'bodyBytesMax' | 'transactionIdleMs'>;
  };
}

/** The current batch of messages of a connection. */
export type Batch<Own> = Omit<ClientRequest, 'services'> & { readonly services: Own };

/** A server or an embedded database, as its PostgreSQL connections see it. The optional steps are those of `pipeline.ts`. */
export interface PostgresHost<Own extends SqlServices = SqlServices> {
  readonly services: Own;
  /** See `NodeData.catchUp`. */
  readonly catchUp?: (() => Promise<void> | undefined) | undefined;
  /** For all but local clients. */
  logIn?(wire: Wire, client: ClientFacts, user: string): Promise<Principal>;
  sessionHooks(batch: Batch<Own>): Pick<
    SqlSessionOptions,
    'audited' | 'beforeStatement' | 'monitor'
  > & {
    readonly routing: Pick<NonNullable<SqlSessionOptions['connection']>, 'forward' | 'ship'>;
  };
  /** Calls the listener when the node has been removed from its cluster. */
  onRemoval?(listener: () => void): void;
  /** Calls the listener when the node's disk has stalled. */
  onDiskStall?(listener: () => void): void;
  recordDenial?(who: string, address: string): void;
  cancelOnOtherNodes?(key: CancelKey): Promise<unknown>;
  /** Counts the connections to a namespace in the whole cluster. Default: those of this process. */
  countConnections?(namespace: string): Promise<number>;
  recordRefusal?(namespace: string): void;
  /** @param isCounted Whether the rate limit has already been applied to the statement. */
  admit?(batch: Batch<Own>, isCounted: boolean): void;
  takeTurn?(
    batch: Batch<Own>,
    bytes: number,
    caller: { readonly signal: AbortSignal },
  ): Promise<() => void> | undefined;
  recordFailure?(batch: Batch<Own>, error: unknown, problem: Problem): void;
  recordEnd?(
    batch: Batch<Own>,
    status: number,
    report: ((served: ServedRequest) => void) | undefined,
  ): void;
}
