import type { ReplicationBody } from '../api/replication.ts';
import { durationText } from '../duration.ts';
import type { DamageBody, HealthFinding, NodeIncidents } from '../health.ts';

/** `check` is the name of an alert or of a runbook. */
export interface Finding extends Pick<HealthFinding, 'severity' | 'title' | 'advice'> {
  readonly check: string;
  /** The SQL that follows the advice. */
  readonly statements?: readonly string[] | undefined;
}

/** The thresholds in this file are those of the rules in deploy/prometheus. */
const auditAlerts = [
  ['CertificateRevoked', 'critical', ['CERTIFICATE_REVOKED'], 0, 'A certificate was revoked'],
  ['KeysDestroyed', 'critical', ['KEY_DESTROYED'], 0, 'Encryption keys were destroyed'],
  [
    'SignedRequestRejected',
    'warning',
    ['SIGNATURE_FAILED', 'CAPABILITY_DENIED'],
    0,
    'A signed request was rejected',
  ],
  [
    'CertificatesRefused',
    'warning',
    ['MTLS_CONNECTION_FAILED'],
    20,
    'Many certificates were refused',
  ],
  ['PasswordsGuessed', 'warning', ['LOGIN_FAILED'], 15, 'Many logins have failed'],
] as const;

function warning(check: string, title: string, advice: string): Finding {
  return { check, severity: 'warning', title, advice };
}

export function incidentFindings(nodes: readonly NodeIncidents[]): Finding[] {
  const found = nodes.flatMap(damageFindings);
  for (const { id, restarts, server_error_share: share, audit_unsent: unsent } of nodes) {
    if (restarts > 2)
      found.push(
        warning(
          'NodeRestarting',
          `Node ${id} has restarted three times within 30 minutes`,
          'Unless that was planned, read the end of its log before each start.',
        ),
      );
    if (share > 0.05)
      found.push(
        warning(
          'ServerErrors',
          `${Math.round(100 * share)} % of the requests to node ${id} fail`,
          'Its log and the metric themis_errors_total have the codes.',
        ),
      );
    if (unsent > 100)
      found.push(
        warning(
          'AuditLogNotSent',
          `Node ${id} has not delivered ${unsent} audit entries`,
          'Check the receiver at audit.url.',
        ),
      );
  }
  for (const [check, severity, events, countMax, title] of auditAlerts) {
    const counts = nodes.flatMap((node) => events.map((event) => node.events[event] ?? 0));
    if (counts.reduce((sum, count) => sum + count, 0) > countMax)
      found.push({
        check,
        severity,
        title: `${title} within 15 minutes`,
        advice: 'Run "themisdb audit show" for the details.',
      });
  }
  return found;
}

export function damageFindings({ id, damage }: Pick<NodeIncidents, 'id' | 'damage'>): Finding[] {
  return damage.map((each) => ({
    check: 'DataDamaged',
    severity: each.is_lost ? 'critical' : 'warning',
    title: `Node ${id} has a damaged file of ${each.data}${each.namespace === undefined ? '' : ` in ${each.namespace}`}: ${each.file}`,
    advice: remedyFor(each),
  }));
}

function remedyFor({ data, is_lost, shard_id, namespace }: DamageBody): string {
  if (!is_lost)
    return 'The node is fetching the damaged part. Make sure that the other nodes are up.';
  if (shard_id === undefined)
    return 'The node is rebuilt once the other replicas of all its shards are up. Without any, restore a backup into a new folder.';
  const remedy = /^the (change log|history of|idempotency log)/.test(data)
    ? 'Take a full backup. The damaged part is deleted when it expires, by default after a day.'
    : namespace === undefined
      ? 'Take a full backup, and restore it into a new folder.'
      : 'Drop it, and then restore the table from a backup, or create the index again.';
  return `There is no intact copy that is up to date. ${remedy} Until then, ${shard_id} gets no new replica, and one that is far behind cannot catch up.`;
}

export function followerFindings({ followers }: ReplicationBody): Finding[] {
  return followers.flatMap(({ kind, name, state, lag_ms = 0, problem }) => {
    const subject = `The ${kind === 'standby' ? 'standby of' : kind} ${name}`;
    if (state === 'stuck' || state === 'lost')
      return warning(
        'FollowerBroken',
        `${subject} is ${state}`,
        problem ?? 'Drop the slot, and let its subscriber copy the tables again.',
      );
    return lag_ms > 60_000
      ? warning(
          'FollowerLagging',
          `${subject} is ${durationText(lag_ms)} behind`,
          'Run "themisdb standby" to see its state.',
        )
      : [];
  });
}
