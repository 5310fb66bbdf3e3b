import {
  checkHealth,
  type HealthCheck,
  type HealthFinding,
  type ReplicationBody,
} from '@themisdb/protocol';
import type { TopologyBody } from '../../server/topology.ts';
import type { Words } from '../../i18n/language.ts';

/** A health issue and its consequences. */
export interface Finding {
  readonly check: HealthCheck | 'FollowerStopped';
  readonly state: 'attention' | 'broken';
  readonly title: Words<string>;
  readonly meaning: Words<string>;
}

/** Returns the cluster's health issues, most severe first. The checks are those of `themisdb doctor`. */
export function findingsOf(topology: TopologyBody): readonly Finding[] {
  return checkHealth(topology).map((finding) => {
    const [title, meaning] = german[finding.check](finding);
    return {
      check: finding.check,
      state: finding.severity === 'critical' ? 'broken' : 'attention',
      title: { en: finding.title, de: title },
      meaning: { en: finding.advice, de: meaning },
    };
  });
}

const german: Readonly<
  Record<HealthCheck, (finding: HealthFinding) => [title: string, meaning: string]>
> = {
  ShardWithoutLeader: ({ subject }) => [
    subject === '' ? 'Kein Knoten ist Leader' : `Kein Leader für ${subject}`,
    'Schreiben ist erst wieder möglich, wenn mehr als die Hälfte der Replikate einander sieht.',
  ],
  ReplicaFailed: ({ subject, advice }) => [
    `Ein Replikat auf Knoten ${subject} ist gestoppt`,
    advice,
  ],
  NodeDown: ({ subject, value: spare }) => [
    `Knoten ${subject} antwortet nicht`,
    spare < 0
      ? 'Bei einem Shard antwortet keine Mehrheit, daher kann Schreiben scheitern. Neu starten oder das Netz prüfen.'
      : spare === 0
        ? 'Fällt noch einer aus, ist Schreiben nicht mehr möglich. Neu starten oder ersetzen.'
        : `Lesen und Schreiben gehen weiter. ${spare} weitere dürfen ausfallen.`,
  ],
  NodeNotReady: ({ subject }) => [
    `Knoten ${subject} ist nicht bereit`,
    'Beim Starten, Beitreten und Beenden ist das normal. Hält es an, hilft das Log des Knotens.',
  ],
  ProcessDown: ({ subject, value }) => [
    `Von den Sitzungsprozessen des Knotens ${subject} antworten nur ${value}`,
    'Ein beendeter Prozess wird automatisch ersetzt. Den Grund nennt das Log des Knotens.',
  ],
  ReplicationLag: ({ subject, value }) => [
    `Knoten ${subject} hängt ${value} s zurück`,
    'Er holt automatisch auf. Konsistente Lesezugriffe auf diesem Knoten warten so lange.',
  ],
  DiskStalled: ({ subject }) => [
    `Der Datenträger von Knoten ${subject} antwortet nicht`,
    'Der Knoten lehnt Anweisungen ab. Den Datenträger oder das Volume prüfen.',
  ],
  DiskSlow: ({ subject, value }) => [
    `Der Datenträger von Knoten ${subject} braucht ${value} ms zum Schreiben`,
    'Der Knoten überlässt die Leader-Rolle den schnelleren, kann aber zurückfallen. Den Datenträger oder das Volume prüfen.',
  ],
  DiskFilling: ({ subject, value }) => [
    `Der Datenträger von Knoten ${subject} ist zu ${value} % voll`,
    'Ist er voll, scheitert das Schreiben. Vergrößern, einen Knoten hinzufügen oder Daten löschen.',
  ],
  ClockOffset: ({ subject, value }) => [
    `Die Uhr von Knoten ${subject} weicht um ${value.toLocaleString('de')} s ab`,
    'Der Knoten arbeitet mit der Clusterzeit weiter. Die Zeitsynchronisation (NTP) des Rechners prüfen.',
  ],
  DataDamaged: ({ subject }) => [
    `Knoten ${subject} hat beschädigte Dateien`,
    '"themisdb doctor" zeigt Administratoren, welche Daten betroffen sind.',
  ],
  RetentionHeld: ({ subject }) => [
    `Knoten ${subject} löscht abgelaufene Daten vorerst nicht`,
    'Das folgt auf eine Ausfallzeit oder einen Sprung der Uhr. Stimmt die Zeit, "themisdb clock confirm" ausführen.',
  ],
  CertificateExpiringSoon: ({ subject, value }) => [
    expiryFinding(`Knoten ${subject}`, value).title.de,
    'Es lässt sich mit "themisdb secure --in ORDNER --renew" erneuern.',
  ],
  MixedVersions: ({ subject }) => [
    'Die Knoten laufen in verschiedenen Versionen',
    `${subject}. Während einer Aktualisierung in Ordnung; danach alle auf die neueste bringen.`,
  ],
};

/** The state that the headline shows. Without a topology, nothing is known to be fine. */
export function verdictOf(
  topology: TopologyBody | undefined,
  findings: readonly Finding[],
): Finding['state'] | 'fine' | 'unknown' {
  if (findings.some(({ state }) => state === 'broken')) return 'broken';
  if (findings.length > 0) return 'attention';
  return topology === undefined ? 'unknown' : 'fine';
}

export function expiryFinding(holder: string, daysLeft: number): Finding {
  const days = Math.floor(daysLeft);
  return {
    check: 'CertificateExpiringSoon',
    state: 'attention',
    title:
      days < 0
        ? {
            en: `The certificate of ${holder} has expired`,
            de: `Das Zertifikat von ${holder} ist abgelaufen`,
          }
        : {
            en: `The certificate of ${holder} expires in ${days} d`,
            de: `Das Zertifikat von ${holder} gilt noch ${days} d`,
          },
    meaning: {
      en: 'The Certificates page shows how to renew it.',
      de: 'Der Befehl zum Erneuern steht unter Zertifikate.',
    },
  };
}

/** The standbys, subscriptions and slots that need an operator. */
export function followerFindings(followers: ReplicationBody['followers']): readonly Finding[] {
  return followers
    .filter(({ state }) => state === 'stuck' || state === 'lost')
    .map(({ kind, name, state, problem }) => ({
      check: 'FollowerStopped',
      state: 'attention',
      title: { en: `The ${kind} ${name} is ${state}`, de: `Die Replikation ${name} steht still` },
      meaning: { en: problem ?? 'See Activity.', de: problem ?? 'Siehe Aktivität.' },
    }));
}
