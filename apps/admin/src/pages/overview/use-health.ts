import { useQuery } from '@tanstack/react-query';
import { hasCode } from '@themisdb/client';
import { examineReports } from '@themisdb/protocol';
import { useHasPermission } from '../../components/guarded-button.tsx';
import { useStore } from '../../lib/store.ts';
import {
  byExpiry,
  daysLeft,
  holderOf,
  soonDays,
  useCertificates,
} from '../../server/certificates.ts';
import { clientOf } from '../../server/client.ts';
import { isOnline, quietHeader } from '../../server/requests.ts';
import { caller, homeNamespace } from '../../server/session.ts';
import { useTopology, type TopologyBody } from '../../server/topology.ts';
import { expiryFinding, findingsOf, type Finding } from './findings.ts';

export interface Health {
  /** Undefined unless it is current. */
  readonly topology: TopologyBody | undefined;
  readonly findings: readonly Finding[];
  /** Whether all checks have current results. */
  readonly isKnown: boolean;
}

/** Each denial adds an entry to the audit log, so a denied report is not requested again. */
const denials = new Map<string, unknown>();
caller.subscribe(() => denials.clear());

async function readReport<Body>(path: string, timeoutMs: number): Promise<Body> {
  if (denials.has(path)) throw denials.get(path);
  try {
    const options = { headers: { [quietHeader]: '1' }, timeoutMs };
    return await clientOf(homeNamespace()).request<Body>('GET', path, options);
  } catch (error) {
    if (hasCode(error, 'PERMISSION_DENIED')) denials.set(path, error);
    throw error;
  }
}

/** Runs the checks of `themisdb doctor` every few seconds. */
export function useHealth(): Health {
  const { data, isError } = useTopology();
  // A failed refresh leaves the previous topology, which no longer proves anything.
  const topology = useStore(isOnline) && !isError ? data : undefined;
  const reports = useQuery({
    queryKey: ['api', 'examination'],
    enabled: topology !== undefined,
    queryFn: () => examineReports(topology!, readReport),
    refetchInterval: 5_000,
    gcTime: 0,
  });
  const certificates =
    useCertificates(useHasPermission('server:manage') === true).data?.certificates ?? [];
  if (topology === undefined) return { topology, findings: [], isKnown: false };
  const expiring = byExpiry(certificates).filter((one) => daysLeft(one) < soonDays);
  const findings = [
    // The list of certificates, which only operators may read, includes those of the nodes.
    ...findingsOf(topology, reports.data).filter(
      ({ check }) => check !== 'CertificateExpiringSoon' || expiring.length === 0,
    ),
    ...expiring.map((one) => expiryFinding(holderOf(one), daysLeft(one))),
  ];
  return { topology, findings, isKnown: reports.isSuccess };
}
