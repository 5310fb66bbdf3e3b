/**
 * Where in a cluster a request runs:
 *
 * - `here`: on the node that received it.
 * - `fresh`: also there, once the node's data is as fresh as X-Themis-Consistency asks for. `consistency`
 *   overrides the header.
 * - `leader`: on the leader, to which it is forwarded. During an election it waits.
 * - `manager`: on the leader of shard 1, however many shards there are, and whether the others can be read or not.
 * - `anywhere`: what `fresh` and `leader` become where the database has several shards: this node reads and writes
 *   them itself.
 * - `owner`: on the node that holds the given transaction or cursor.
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
      /** Whether the request commits, so that its outcome is unknown if the answer is lost. */
      readonly commits?: boolean;
    };

export const here: Placement = { type: 'here' };
export const fresh: Placement = { type: 'fresh' };
export const leader: Placement = { type: 'leader' };
export const manager: Placement = { type: 'manager' };
