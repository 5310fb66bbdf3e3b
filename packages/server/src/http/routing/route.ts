import type { z } from 'zod';
import type { AuditEvent } from '@themisdb/auth';
import type { Permission } from '@themisdb/database';
import type { Capability, ErrorCode } from '@themisdb/protocol';
import type { HttpResponse } from '../transport/response.ts';
import type { Placement } from './placement.ts';
import type { RequestContext } from './request-context.ts';

export interface ResponseSpec {
  readonly description: string;
  readonly schema?: z.ZodType;
  /** Default `application/json`. */
  readonly mediaTypes?: readonly string[];
  readonly headers?: readonly string[];
}

/** One entry of the route table: the documentation, validation, permission and handler of a route. */
export interface Route<
  Query extends z.ZodObject = z.ZodObject,
  Body extends z.ZodType = z.ZodType,
> {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** A path in which `{name}` matches one segment. */
  readonly path: string;
  /** Whether the `{name}` at the end of the path matches the whole rest, including slashes. */
  readonly takesRest?: boolean;
  readonly tag: string;
  readonly permission: Permission;
  readonly summary: string;
  readonly description?: string;
  /** Describes each `{name}` in the path. */
  readonly params?: Readonly<Record<string, string>>;
  readonly query?: Query;
  /** Request headers the route uses, besides those common to all routes. */
  readonly headers?: readonly string[];
  readonly body?: BodySpec<Body>;
  readonly responses: Readonly<Record<number, ResponseSpec>>;
  /** The audit event that is recorded before each request is executed. */
  readonly audit?: AuditEvent;
  /** Whether only `X-Request-Timeout` limits the request, and not the setting `limits.requestTimeoutMs`. */
  readonly isLongRunning?: boolean;
  /**
   * The capabilities that the signing operator needs, by default `rebalance`. On a secured server, every
   * non-GET route with the permission `server:manage` requires a signature.
   */
  capabilities?(body: z.output<Body>): readonly Capability[];
  /**
   * Whether a signed request may be repeated until its signature expires. Its nonce is then not recorded, so that the
   * route works without a leader.
   */
  readonly isReplayable?: true;
  /** Error codes that a correct client can get, besides those common to all routes. */
  readonly errors: readonly ErrorCode[];
  /** Whether the route is also served while the server stops (health, metrics). */
  readonly isAlwaysServed?: boolean;
  /** Whether a local program may call it without a credential while the server has no administrator. */
  readonly createsAdministrator?: true;
  /**
   * Where in a cluster the route runs. If `headers` lists X-Themis-Transaction and the request has it,
   * the route runs on the node that holds the transaction.
   */
  readonly runs: Placement | Runs<z.output<Query>, z.output<Body>>;
  /** Whether its latency counts towards the p99 that throttles range moves. */
  readonly isInteractive?: true;
  handle(
    ctx: RequestContext,
    input: RouteInput<z.output<Query>, z.output<Body>>,
  ): Promise<HttpResponse> | HttpResponse;
}

export type Runs<Query, Body> = (
  ctx: RequestContext,
  input: RouteInput<Query, Body>,
) => Placement | Promise<Placement>;

export interface BodySpec<Body extends z.ZodType> {
  readonly schema: Body;
  /** Default `application/json`. */
  readonly mediaTypes?: readonly string[];
  readonly isOptional?: boolean;
  /**
   * Returns the entity reference whose URN determines the namespace if the request has no
   * X-Themis-Namespace.
   */
  subject?(body: z.output<Body>): string;
  /**
   * Estimates the memory needed to handle the body. Only routes that need much more than the parsed body
   * define it.
   */
  heapBytes?(body: z.output<Body>): number;
  /**
   * `json` (default): the body is read, parsed and validated. `value`: it is read and parsed; any JSON is
   * passed to the handler as a `Value`. `stream`: the handler reads it.
   */
  readonly kind?: 'json' | 'value' | 'stream';
}

export interface RouteInput<Query, Body> {
  readonly params: Readonly<Record<string, string>>;
  readonly query: Query;
  readonly body: Body;
}

/** Infers the handler's input from the schemas. */
export function defineRoute<Query extends z.ZodObject, Body extends z.ZodType>(
  route: Route<Query, Body>,
): Route {
  return route as unknown as Route;
}
