/**
 * The node on which a request runs:
 *
 * - `here`: the node that received it.
 * - `fresh`: the node that received it, once its data is as fresh as X-Themis-Consistency requires.
 * `consistency`
 *   overrides the header.
 * - `leader`: the leader, to which the request is forwarded. During an election, the request waits.
 * - `manager`: the leader of shard 1, whether or not the other shards are available.
 * - `anywhere`: replaces `fresh` and `leader` in a database with several shards. The receiving node
 * coordinates the
 *   reads and writes.
 * - `owner`: the node that holds the given transaction or cursor.
 */
export type Placement =
  | { readonly type: 'here' }
  | { readonly type: 'fresh'; readonly consistency?: string | undefined }
  | { readonly type: 'leader' }
  | { readonly type: 'manager' }
  | { readonly type: 'anywhere' }
  | {
      readonly type: 'owner';
      readonly of: 'transaction' | 'cursor';
      readonly id: string;
      /** Whether the request commits, so that its outcome is unknown if the response is lost. */
      readonly commits?: boolean;
    };

export const here: Placement = { type: 'here' };
export const fresh: Placement = { type: 'fresh' };
export const leader: Placement = { type: 'leader' };
export const manager: Placement = { type: 'manager' };
