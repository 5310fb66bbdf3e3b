/** A standby, a subscription or a replication slot. */
export interface FollowerBody {
  readonly kind: 'standby' | 'subscription' | 'slot';
  /** For a standby, the URL of its primary. */
  readonly name: string;
  readonly namespace?: string | undefined;
  readonly state: 'copying' | 'following' | 'stuck' | 'inactive' | 'lost';
  /** It has the changes of its source up to this time. */
  readonly up_to?: string | undefined;
  readonly lag_ms?: number | undefined;
  readonly problem?: string | undefined;
}

export interface ReplicationBody {
  readonly role: 'primary' | 'standby' | 'demoted';
  readonly followers: readonly FollowerBody[];
}
