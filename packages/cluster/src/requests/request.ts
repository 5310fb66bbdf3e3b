import type { ThemisError } from '@themisdb/base';
import type { ReadOptions } from '@themisdb/replication';

/** The part of a response that the router inspects. */
export interface ClusterResponse {
  /**
   * True if the request committed something, which proves that this node was the leader. For all other
   * responses the router performs a leadership check, because a deposed leader may read stale data
   * without noticing.
   */
  readonly isLeadershipConfirmed?: boolean | undefined;
}

/**
 * A request that can run on this node or be forwarded whole to another one. The HTTP server and the
 * simulator each implement it.
 */
export interface ClusterRequest<Response extends ClusterResponse> {
  /** The node that forwarded the request, if any. A request is forwarded at most once. */
  readonly forwardedBy: number | undefined;
  /** The request has an idempotency key: it takes effect once, however often it is sent. */
  readonly isKeyed: boolean;
  /** The request changes nothing, so a lost response leaves no doubt. */
  readonly isSafe?: boolean;
  /**
   * False once part of a streamed body has been read: that part cannot be sent again, and may have been
   * committed.
   */
  readonly isRepeatable: boolean;
  /** Milliseconds left until the deadline; may be infinite or negative. */
  remainingMs(): number;
  /** Aborts when the client disconnects, the deadline passes, or the node stops. */
  readonly signal: AbortSignal;
  /**
   * Aborts when the client disconnects or the node stops, but not at the deadline, so that the node
   * running the request can still report whether it took effect.
   */
  readonly presence: AbortSignal;
  /** The client has disconnected and will not read the response. */
  readonly isClientGone: boolean;
  /** Runs the request on this node. */
  run(): Promise<Response>;
  /**
   * Forwards the request to `node`. Rejects with the channel's error if no response arrives, and with
   * NO_LEADER if the node has no known address.
   */
  forward(node: number): Promise<Forwarded<Response>>;
}

export interface Forwarded<Response> {
  readonly response: Response;
  /** Set if the other node responded that it could not serve the request, or timed out. */
  readonly refusal: ThemisError | undefined;
}

/**
 * Options for waiting on behalf of a request. The signal is a getter because it is created only when
 * needed.
 */
export function readOptionsOf(
  request: Pick<ClusterRequest<never>, 'remainingMs' | 'presence'>,
  timeoutMsMax: number,
): ReadOptions {
  return new ReadOfRequest(request, Math.min(request.remainingMs(), timeoutMsMax));
}

/** Creates the abort signal only if the read has to wait. */
class ReadOfRequest implements ReadOptions {
  readonly timeoutMs: number;
  readonly #request: Pick<ClusterRequest<never>, 'presence'>;

  constructor(request: Pick<ClusterRequest<never>, 'presence'>, timeoutMs: number) {
    this.#request = request;
    this.timeoutMs = timeoutMs;
  }

  get signal(): AbortSignal {
    return this.#request.presence;
  }
}
